// Implements the Redis commands that tutorials use, which cover strings, lists, hashes, sets, expiry and client
// handshakes. Commands change only the state that is passed in.

import { ErrorReply, type RedisReply, SimpleString } from './protocol.js'
import { sentinel } from './sentinel.js'

type Value = string | string[] | Map<string, string> | Set<string>

export interface Database {
  readonly values: Map<string, Value>
  readonly expiresMs: Map<string, number>
  readonly settings: Map<string, string>
}

export interface Session {
  isAuthenticated: boolean
}

const ok = new SimpleString('OK')
const wrongType = new ErrorReply('WRONGTYPE Operation against a key holding the wrong kind of value')
const notInteger = new ErrorReply('ERR value is not an integer or out of range')
const keysMax = 100_000
const typeNames = [
  [(value: Value) => typeof value === 'string', 'string'],
  [(value: Value) => Array.isArray(value), 'list'],
  [(value: Value) => value instanceof Map, 'hash'],
  [(value: Value) => value instanceof Set, 'set']
] as const

type Command = (database: Database, args: readonly string[], nowMs: number) => RedisReply

/** Returns a key's value, a new empty value if the key is missing, or an error if it has another type. */
function getTyped<T extends Value>({ values }: Database, key: string, make: () => T): T | ErrorReply {
  const value = values.get(key)
  if (value === undefined) return make()
  const empty = make()
  const isSameType = typeof value === typeof empty && (value as object).constructor === (empty as object).constructor
  return isSameType ? (value as T) : wrongType
}

const list = (database: Database, key: string): string[] | ErrorReply => getTyped<string[]>(database, key, () => [])
const hash = (database: Database, key: string): Map<string, string> | ErrorReply =>
  getTyped(database, key, () => new Map<string, string>())
const set = (database: Database, key: string): Set<string> | ErrorReply =>
  getTyped(database, key, () => new Set<string>())

const increment =
  (by: (args: readonly string[]) => number): Command =>
  (database, args) => {
    const [key = ''] = args
    const old = database.values.get(key) ?? '0'
    const sum = Number(old) + by(args)
    if (typeof old !== 'string') return wrongType
    if (!Number.isSafeInteger(sum)) return notInteger
    database.values.set(key, String(sum))
    return sum
  }

const push =
  (method: 'push' | 'unshift'): Command =>
  (database, [key = '', ...items]) => {
    const found = list(database, key)
    if (found instanceof ErrorReply) return found
    for (const item of items) found[method](item)
    database.values.set(key, found)
    return found.length
  }

const pop =
  (method: 'pop' | 'shift'): Command =>
  (database, [key = '']) => {
    const found = list(database, key)
    if (found instanceof ErrorReply) return found
    const item = found[method]() ?? null
    if (found.length === 0) database.values.delete(key)
    return item
  }

const range = <T>(items: readonly T[], from: string, to: string): T[] => {
  const toIndex = (text: string): number => (Number(text) < 0 ? Math.max(0, items.length + Number(text)) : Number(text))
  return items.slice(toIndex(from), Number(to) < 0 ? items.length + Number(to) + 1 : Number(to) + 1)
}

const globToRegExp = (glob: string): RegExp =>
  new RegExp(
    `^${glob
      .replace(/[.+^${}()|\\]/g, '\\$&')
      .replaceAll('*', '.*')
      .replaceAll('?', '.')}$`,
    's'
  )

function setValue(
  { values, expiresMs }: Database,
  [key = '', value = '', ...options]: readonly string[],
  nowMs: number
): RedisReply {
  const flags = options.map(option => option.toUpperCase())
  if ((flags.includes('NX') && values.has(key)) || (flags.includes('XX') && !values.has(key))) return null
  if (!values.has(key) && values.size >= keysMax)
    return new ErrorReply("OOM command not allowed when used memory > 'maxmemory'.")
  values.set(key, value)
  if (!flags.includes('KEEPTTL')) expiresMs.delete(key)
  const unit = flags.includes('EX') ? 'EX' : flags.includes('PX') ? 'PX' : undefined
  if (unit !== undefined)
    expiresMs.set(key, nowMs + Number(options[flags.indexOf(unit) + 1]) * (unit === 'EX' ? 1000 : 1))
  return ok
}

const stringCommands: Readonly<Record<string, Command>> = {
  get: ({ values }, [key = '']) => {
    const value = values.get(key) ?? null
    return value === null || typeof value === 'string' ? value : wrongType
  },
  set: setValue,
  setex: (database, [key = '', seconds = '', value = ''], nowMs) =>
    setValue(database, [key, value, 'EX', seconds], nowMs),
  setnx: (database, [key = '', value = ''], nowMs) => (setValue(database, [key, value, 'NX'], nowMs) === null ? 0 : 1),
  mget: ({ values }, keys) =>
    keys.map(key => (typeof values.get(key) === 'string' ? (values.get(key) as string) : null)),
  mset: ({ values }, args) => {
    for (let i = 0; i + 1 < args.length; i += 2) values.set(args[i] as string, args[i + 1] as string)
    return ok
  },
  append: ({ values }, [key = '', more = '']) => {
    const text = `${values.get(key) ?? ''}${more}`
    values.set(key, text)
    return text.length
  },
  strlen: ({ values }, [key = '']) => String(values.get(key) ?? '').length,
  incr: increment(() => 1),
  decr: increment(() => -1),
  incrby: increment(([, by]) => Number(by)),
  decrby: increment(([, by]) => -Number(by))
}

const collectionCommands: Readonly<Record<string, Command>> = {
  rpush: push('push'),
  lpush: push('unshift'),
  rpop: pop('pop'),
  lpop: pop('shift'),
  llen: (database, [key = '']) => unlessError(list(database, key), items => items.length),
  lrange: (database, [key = '', from = '0', to = '-1']) =>
    unlessError(list(database, key), items => range(items, from, to)),
  hset: (database, [key = '', ...fields]) =>
    unlessError(hash(database, key), found => {
      const before = found.size
      for (let i = 0; i + 1 < fields.length; i += 2) found.set(fields[i] as string, fields[i + 1] as string)
      database.values.set(key, found)
      return found.size - before
    }),
  hget: (database, [key = '', field = '']) => unlessError(hash(database, key), found => found.get(field) ?? null),
  hgetall: (database, [key = '']) => unlessError(hash(database, key), found => [...found].flat()),
  hdel: (database, [key = '', ...fields]) =>
    unlessError(hash(database, key), found => fields.filter(field => found.delete(field)).length),
  hkeys: (database, [key = '']) => unlessError(hash(database, key), found => [...found.keys()]),
  hlen: (database, [key = '']) => unlessError(hash(database, key), found => found.size),
  sadd: (database, [key = '', ...members]) =>
    unlessError(set(database, key), found => {
      const before = found.size
      for (const member of members) found.add(member)
      database.values.set(key, found)
      return found.size - before
    }),
  srem: (database, [key = '', ...members]) =>
    unlessError(set(database, key), found => members.filter(member => found.delete(member)).length),
  smembers: (database, [key = '']) => unlessError(set(database, key), found => [...found]),
  sismember: (database, [key = '', member = '']) =>
    unlessError(set(database, key), found => (found.has(member) ? 1 : 0)),
  scard: (database, [key = '']) => unlessError(set(database, key), found => found.size)
}

const unlessError = <T extends Value>(found: T | ErrorReply, then: (found: T) => RedisReply): RedisReply =>
  found instanceof ErrorReply ? found : then(found)

const keys: Readonly<Record<string, Command>> = {
  del: ({ values }, names) => names.filter(name => values.delete(name)).length,
  exists: ({ values }, names) => names.filter(name => values.has(name)).length,
  keys: ({ values }, [glob = '*']) => [...values.keys()].filter(key => globToRegExp(glob).test(key)),
  scan: ({ values }) => ['0', [...values.keys()]],
  type: ({ values }, [key = '']) => {
    const value = values.get(key)
    return new SimpleString(value === undefined ? 'none' : (typeNames.find(([is]) => is(value))?.[1] ?? 'none'))
  },
  expire: ({ values, expiresMs }, [key = '', seconds = ''], nowMs) => {
    if (values.has(key)) expiresMs.set(key, nowMs + Number(seconds) * 1000)
    return values.has(key) ? 1 : 0
  },
  ttl: ({ values, expiresMs }, [key = ''], nowMs) => {
    const untilMs = expiresMs.get(key)
    return untilMs === undefined ? (values.has(key) ? -1 : -2) : Math.ceil((untilMs - nowMs) / 1000)
  },
  persist: ({ expiresMs }, [key = '']) => (expiresMs.delete(key) ? 1 : 0),
  dbsize: ({ values }) => values.size,
  flushall: ({ values }) => {
    values.clear()
    return ok
  },
  flushdb: ({ values }) => {
    values.clear()
    return ok
  }
}

/** Returns the address of a replica's master, or undefined if this server is a master. */
export function masterOf(
  settings: ReadonlyMap<string, string>
): { readonly host: string; readonly port: number } | undefined {
  const [host = 'no', port = ''] = (settings.get('replicaof') ?? settings.get('slaveof') ?? 'no one').split(' ')
  return host.toLowerCase() === 'no' ? undefined : { host, port: Number(port) }
}

function replication(settings: ReadonlyMap<string, string>): string {
  const master = masterOf(settings)
  if (master === undefined) return 'role:master\r\nconnected_slaves:0'
  return `role:slave\r\nmaster_host:${master.host}\r\nmaster_port:${master.port}\r\nmaster_link_status:up`
}

const serverCommands: Readonly<Record<string, Command>> = {
  ping: (_database, [message]) => message ?? new SimpleString('PONG'),
  echo: (_database, [message = '']) => message,
  select: () => ok,
  quit: () => ok,
  command: () => [],
  client: () => ok,
  role: ({ settings }) => {
    const master = masterOf(settings)
    return master === undefined ? ['master', 0, []] : ['slave', master.host, master.port, 'connected', 0]
  },
  sentinel,
  time: (_database, _args, nowMs) => [String(Math.floor(nowMs / 1000)), String(Math.floor((nowMs % 1000) * 1000))],
  info: ({ values, settings }) =>
    `# Server\r\nredis_version:7.2.0\r\nredis_mode:standalone\r\ntcp_port:${settings.get('port')}\r\n\r\n# Replication\r\n${replication(settings)}\r\n\r\n` +
    `# Keyspace\r\n${values.size === 0 ? '' : `db0:keys=${values.size},expires=0,avg_ttl=0\r\n`}`,
  config: ({ settings }, [verb = '', name = '', value = '']) => {
    if (verb.toLowerCase() === 'get')
      return [...settings].filter(([key]) => globToRegExp(name.toLowerCase()).test(key)).flat()
    if (verb.toLowerCase() !== 'set') return new ErrorReply(`ERR unknown subcommand '${verb}'`)
    settings.set(name.toLowerCase(), value)
    return ok
  }
}

const commands: Readonly<Record<string, Command>> = {
  ...stringCommands,
  ...collectionCommands,
  ...keys,
  ...serverCommands
}

const readCommands = new Set(
  'get mget strlen llen lrange hget hgetall hkeys hlen smembers sismember scard exists keys scan type ttl dbsize'.split(
    ' '
  )
)

/** Classifies a command. 'server' means that it does not access data. */
export function commandKind(command: string): 'read' | 'write' | 'server' {
  const name = command.toLowerCase()
  if (readCommands.has(name)) return 'read'
  return Object.hasOwn(commands, name) && !Object.hasOwn(serverCommands, name) ? 'write' : 'server'
}

export const readOnlyError = new ErrorReply("READONLY You can't write against a read only replica.")
export const masterDownError = new ErrorReply(
  "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
)

/** Returns true if the client has sent the right password, or if none is required. */
export const isAuthenticated = ({ settings }: Database, session: Session): boolean =>
  session.isAuthenticated || (settings.get('requirepass') ?? '') === ''

export function execute(
  database: Database,
  session: Session,
  [name = '', ...args]: readonly string[],
  nowMs: number
): RedisReply {
  for (const [key, untilMs] of database.expiresMs) {
    if (untilMs > nowMs) continue
    database.expiresMs.delete(key)
    database.values.delete(key)
  }
  const commandName = name.toLowerCase()
  const password = database.settings.get('requirepass') ?? ''
  if (commandName === 'auth') {
    if (password === '')
      return new ErrorReply('ERR AUTH <password> called without any password configured for the default user.')
    session.isAuthenticated = args.at(-1) === password
    return session.isAuthenticated
      ? ok
      : new ErrorReply('WRONGPASS invalid username-password pair or user is disabled.')
  }
  if (!isAuthenticated(database, session)) return new ErrorReply('NOAUTH Authentication required.')
  const command = Object.hasOwn(commands, commandName) ? commands[commandName] : undefined
  return command === undefined
    ? new ErrorReply(`ERR unknown command '${name}' of this stand-in`)
    : command(database, args, nowMs)
}
