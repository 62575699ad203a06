// A stand-in for Redis, Redis Sentinel and a non-interactive `redis-cli`. The server stores strings, lists, hashes and
// sets in memory, and has no persistence or pub/sub. A replica stores no data. It forwards reads to its master and
// rejects writes.

import type { Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { Image, ProgramContext, ProgramHandlers, SocketReply } from '../stand-in-program-interface.js'
import { exitOnTermination } from '../web/http-server.js'
import { bitnamiEntrypoint, bitnamiFiles, bitnamiRunScript, optionsFromEnv } from './bitnami.js'
import {
  commandKind,
  type Database,
  execute,
  isAuthenticated,
  masterDownError,
  masterOf,
  readOnlyError,
  type Session
} from './commands.js'
import { commandBytesMax, decodeCommand, encodeCommand, encodeReply, formatReply } from './protocol.js'
import { sentinelPort, sentinelSetting, sentinelSettingKey } from './sentinel.js'

const port = 6379

export const redis: Image = {
  repositories: ['docker.io/library/redis', 'registry.k8s.io/redis', 'docker.io/valkey/valkey'],
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['redis-server'],
  stopSignal: 'SIGTERM',
  cwd: '/data',
  commands: ['redis-server', 'redis-sentinel', 'redis-cli'],
  program: { start }
}

export const bitnamiRedis: Image = {
  ...redis,
  repositories: ['docker.io/bitnami/redis', 'docker.io/bitnamilegacy/redis'],
  entrypoint: [bitnamiEntrypoint],
  cmd: [bitnamiRunScript],
  user: '1001',
  files: bitnamiFiles
}

const replica = (repositories: readonly string[], leader: string): Image => ({
  ...redis,
  repositories,
  cmd: ['redis-server', '--replicaof', leader, String(port)]
})

/** The replica images of the guestbook tutorial, which find their master by its Service name. */
export const redisFollower = replica(
  ['gcr.io/google-samples/gb-redis-follower', 'us-docker.pkg.dev/google-samples/containers/gke/gb-redis-follower'],
  'redis-leader'
)
export const redisSlave = replica(
  ['gcr.io/google-samples/gb-redisslave', 'gcr.io/google_samples/gb-redisslave'],
  'redis-master'
)

/** Decodes one character per byte. The 'latin1' `TextDecoder` would map some bytes to other code points. */
const textOf = (bytes: Uint8Array): string => Array.from(bytes, byte => String.fromCharCode(byte)).join('')

const entrypoints = ['docker-entrypoint.sh', bitnamiEntrypoint]

function start(process: ProgramContext): ProgramHandlers | Flow<ProgramHandlers> {
  const [first = '', ...rest] = entrypoints.includes(process.argv[0] ?? '') ? process.argv.slice(1) : process.argv
  if (first === bitnamiRunScript) return serveFromEnv(process)
  if (first === 'redis-server' || first.startsWith('-') || first.endsWith('.conf'))
    return serve(process, first === 'redis-server' ? rest : [first, ...rest])
  if (first === 'redis-sentinel') return serve(process, rest, sentinelPort)
  if (first === 'redis-cli') return runCli(process, rest)
  process.shell([first, ...rest])
  return {}
}

const defaultSettings = {
  port: String(port),
  maxmemory: '0',
  'maxmemory-policy': 'noeviction',
  appendonly: 'no',
  save: '',
  requirepass: ''
}

/** Starts the server from environment variables, as Bitnami's image does. */
function* serveFromEnv(process: ProgramContext): Flow<ProgramHandlers> {
  const { REDIS_PASSWORD_FILE: file = '' } = process.env
  const entry = file === '' ? undefined : yield* process.open(file)
  const password =
    typeof entry === 'object' && entry.kind === 'file' ? new TextDecoder().decode(entry.bytes).trim() : ''
  const options = optionsFromEnv(process.env, password)
  if (options !== undefined) return yield* serve(process, options)
  process.err(
    'The REDIS_PASSWORD environment variable is empty or not set. Set ALLOW_EMPTY_PASSWORD=yes to start without a password.'
  )
  process.exit(1)
  return {}
}

function* serve(
  process: ProgramContext,
  args: readonly string[],
  defaultPort = args.includes('--sentinel') ? sentinelPort : port
): Flow<ProgramHandlers> {
  const settings = new Map(Object.entries({ ...defaultSettings, port: String(defaultPort) }))
  const file = args[0]?.startsWith('-') === false ? args[0] : undefined
  const options = ` ${args.slice(file === undefined ? 0 : 1).join(' ')}`.split(' --')
  const missing = yield* configure(process, settings, file === undefined ? options : [`include ${file}`, ...options], 0)
  if (missing !== undefined) {
    process.out(`Fatal error, can't open config file '${missing}': No such file or directory`)
    process.exit(1)
    return {}
  }
  const listenPort = Number(settings.get('port'))
  const database: Database = { values: new Map(), expiresMs: new Map(), settings }
  const sessions = new Map<number, Session & { text: string }>()
  process.listenSocket('TCP', listenPort)
  process.out(`* Running mode=standalone, port=${listenPort}.`)
  process.out('* Ready to accept connections tcp')
  return {
    onData({ connection, bytes, isOver }): SocketReply | Flow<SocketReply> {
      const session = sessions.get(connection) ?? { isAuthenticated: false, text: '' }
      if (isOver) sessions.delete(connection)
      else sessions.set(connection, session)
      session.text += textOf(bytes)
      const commands: string[][] = []
      for (let next = decodeCommand(session.text); next !== undefined; next = decodeCommand(session.text)) {
        session.text = next.rest
        if (next.args.length > 0) commands.push([...next.args])
      }
      if (masterOf(settings) !== undefined) return serveAsReplica(process, database, session, commands)
      return toSocketReply(
        session,
        commands.map(command => encodeReply(execute(database, session, command, process.nowMs))).join('')
      )
    },
    signal: exitOnTermination(process)
  }
}

const toSocketReply = ({ text }: { readonly text: string }, output: string): SocketReply => ({
  bytes: bytesOf(output),
  ...(text.length > commandBytesMax && { hangsUp: 'reset' as const })
})

/** Handles commands on a replica. */
function* serveAsReplica(
  process: ProgramContext,
  database: Database,
  session: Session & { text: string },
  commands: readonly string[][]
): Flow<SocketReply> {
  let output = ''
  for (const command of commands) {
    const master = masterOf(database.settings)
    const kind = master !== undefined && isAuthenticated(database, session) ? commandKind(command[0] ?? '') : 'server'
    if (kind === 'write') output += encodeReply(readOnlyError)
    else if (kind === 'server' || master === undefined)
      output += encodeReply(execute(database, session, command, process.nowMs))
    else
      output +=
        (yield* sendCommand(process, master, database.settings.get('masterauth') ?? '', command)) ??
        encodeReply(masterDownError)
  }
  return toSocketReply(session, output)
}

/** Sends one command, after AUTH if there is a password. Returns the raw reply, or undefined if there is none. */
function* sendCommand(
  process: ProgramContext,
  to: { readonly host: string; readonly port: number },
  password: string,
  command: readonly string[]
): Flow<string | undefined> {
  const commands = password === '' ? [command] : [['auth', password], command]
  const response = yield* process.exchange({ transport: 'TCP', ...to }, bytesOf(commands.map(encodeCommand).join('')))
  const text = response && textOf(response)
  return text && password !== '' ? text.slice(text.indexOf('\r\n') + 2) : text
}

const includeDepthMax = 10

/**
 * Applies lines of redis.conf and the files that they include. Returns the first missing file, or undefined on success.
 */
function* configure(
  process: ProgramContext,
  settings: Map<string, string>,
  lines: readonly string[],
  depth: number
): Flow<string | undefined> {
  for (const line of lines) {
    const included = /^\s*include\s+"?([^"\s]+)"?\s*$/i.exec(line)?.[1]
    if (included === undefined) {
      applyConfigLine(settings, line)
      continue
    }
    const entry = depth === includeDepthMax ? included : yield* process.open(included)
    if (typeof entry === 'string' || entry.kind === 'directory') return included
    const missing: string | undefined = yield* configure(
      process,
      settings,
      new TextDecoder().decode(entry.bytes).split('\n'),
      depth + 1
    )
    if (missing !== undefined) return missing
  }
  return undefined
}

const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, char => char.charCodeAt(0))

/** Applies one line of redis.conf. Memory sizes such as `2mb` are converted to bytes. */
function applyConfigLine(settings: Map<string, string>, line: string): void {
  const [, verb, master, argument] = sentinelSetting.exec(line) ?? []
  if (verb !== undefined && master !== undefined)
    return void settings.set(sentinelSettingKey(verb, master), argument ?? '')
  const [name = '', ...rest] = line.trim().split(/\s+/)
  if (name === '' || name.startsWith('#')) return
  const value = rest.join(' ').replace(/^"(.*)"$/, '$1')
  const [, amount, unit = ''] = /^(\d+)([kmg]b?)$/i.exec(value) ?? []
  const power = ' kmg'.indexOf(unit[0]?.toLowerCase() ?? ' ')
  const base = unit.length === 2 ? 1024 : 1000
  settings.set(name.toLowerCase(), amount === undefined ? value : String(Number(amount) * base ** power))
}

function* runCli(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  // The options end at the first argument that is not an option. The rest is the Redis command.
  let from = 0
  while (args[from]?.startsWith('-') === true) from += /^(-[hpanu]|--(user|pass))$/.test(args[from] as string) ? 2 : 1
  const flags = new GoFlags(args.slice(0, from), 'h p a n u user pass', 'raw no-auth-warning')
  const command = args.slice(from)
  if (command.length === 0) {
    process.err('redis-cli of this stand-in takes one command: redis-cli GET key')
    process.exit(1)
    return {}
  }
  const [, secret, host, urlPort] = /^redis:\/\/(?:[^:@/]*:([^@/]*)@)?([^:/]+)(?::(\d+))?/.exec(flags.text('u')) ?? []
  const password = flags.text('a') || flags.text('pass') || (secret ?? process.env.REDISCLI_AUTH ?? '')
  const to = { host: host ?? flags.text('h', '127.0.0.1'), port: Number(urlPort ?? flags.number('p', port)) }
  const text = yield* sendCommand(process, to, password, command)
  const output = text && formatReply(text, false)
  if (output === undefined)
    process.err(`Could not connect to Redis at ${joinHostPort(to.host, to.port)}: Connection refused`)
  else process.out(output)
  process.exit(output === undefined ? 1 : 0)
  return {}
}
