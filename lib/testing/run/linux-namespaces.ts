// Uses Linux namespaces, where `unshare` is allowed, to give a plain process a pod's files at their fixed paths and its own network.
//
// Neither is a security boundary. Other processes are not affected.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { closeSync, lstatSync, mkdirSync, openSync, readdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { SocketSource } from '../../io/namespace/node/index.js'
import { findExecutable, hasLinuxKernel, requireUnix } from '../../runtime/platform/index.js'
import { webhookFolder } from './webhook-relay.js'

const toolPath = `${process.env.PATH ?? ''}:/usr/sbin:/usr/bin:/sbin:/bin`
const findTool = (name: string): string => findExecutable(name, toolPath, '/') ?? name
const probeTimeoutMs = 30_000
/** We first try without a user namespace. Root does not need one, and would lose file permissions inside it. */
const userFlags: readonly (readonly string[])[] = [[], ['--map-root-user']]

/** Returns the first of these command prefixes under which `true` runs on this machine. */
async function firstWorkingPrefix(choices: readonly (readonly string[])[]): Promise<readonly string[] | undefined> {
  if (!hasLinuxKernel) return undefined
  for (const [program = '', ...args] of choices) {
    const error = await new Promise(resolve => execFile(program, [...args, findTool('true')], { timeout: probeTimeoutMs }, resolve))
    if (error === null) return [program, ...args]
  }
  return undefined
}

// The files --------------------------------------------------------------------------------------------

/** The script's arguments are the path of `mount`, pairs of source and mount point, `--`, and a command. */
const mountScript = 'mount=$1; shift; while [ "$1" != -- ]; do "$mount" -n --rbind "$1" "$2" || exit; shift 2; done; shift; exec "$@"'

/**
 * Returns a command prefix that mounts a service account's files where a pod has them, or an empty prefix if the
 * operating system forbids that. Leader election in controller-runtime needs the `namespace` file. The command sees
 * `folder` as /var/run, with links to the real contents except `secrets`, since kabuki itself may run in a pod. It also
 * sees the webhook certificates from `home` in /tmp, because many operators hard-code that path.
 */
export async function podMountPrefix(
  folder: string,
  files: Readonly<Record<string, string>>,
  home: string | undefined
): Promise<readonly string[]> {
  if (!hasLinuxKernel) return []
  try {
    const run = realpathSync('/var/run')
    const account = join(folder, 'secrets/kubernetes.io/serviceaccount')
    for (const directory of [account, join(folder, '.host')]) mkdirSync(directory, { recursive: true })
    for (const [name, text] of Object.entries(files)) writeFileSync(join(account, name), text, { mode: 0o600 })
    for (const name of readdirSync(run)) if (name !== 'secrets' && name !== '.host') symlinkSync(`.host/${name}`, join(folder, name))
    const mounts = [run, join(folder, '.host'), folder, run]
    if (home !== undefined && makeMountPoint(`/tmp/${webhookFolder}`)) mounts.unshift(join(home, webhookFolder), `/tmp/${webhookFolder}`)
    const mountArgs = ['--mount', '/bin/sh', '-c', mountScript, 'kabuki', findTool('mount'), ...mounts, '--']
    return (await firstWorkingPrefix(userFlags.map(flags => [findTool('unshare'), ...flags, ...mountArgs]))) ?? []
  } catch {
    return [] // There is no /var/run, or it may not be read.
  }
}

/**
 * Returns an `env` command to put after the prefix from `podMountPrefix`. It restores variables with names such as
 * `log.level`, which the shell in that prefix drops.
 */
export function restoreEnvArgs(env: Readonly<Record<string, string>>): readonly string[] {
  const dropped = Object.entries(env).filter(([name]) => !/^[A-Za-z_]\w*$/.test(name))
  return dropped.length === 0 ? [] : [findTool('env'), '--', ...dropped.map(([name, value]) => `${name}=${value}`)]
}

/** Returns whether the folder exists now. It is never removed, because other programs may have something mounted on it. */
function makeMountPoint(folder: string): boolean {
  try {
    mkdirSync(folder, { recursive: true })
    return lstatSync(folder).isDirectory()
  } catch {
    return false
  }
}

// The network ------------------------------------------------------------------------------------------

export interface ProgramNetwork {
  /** The prefix that runs a command in this network. */
  readonly words: readonly string[]
  /** The processes that relay the program's requests. */
  readonly pids: readonly number[]
  /** Connects to a port on the network's 127.0.0.1. Resolves to undefined if nothing listens there. */
  connect(port: number): Promise<Socket | undefined>
  close(): void
}

export const hostNetwork: ProgramNetwork = {
  words: [],
  pids: [],
  connect: port =>
    new Promise(resolve => {
      const socket = connect(port, '127.0.0.1', () => resolve(socket)).on('error', () => resolve(undefined))
    }),
  close: () => undefined
}

let cachedIsolationPrefix: Promise<readonly string[] | undefined> | undefined

function isolationPrefix(): Promise<readonly string[] | undefined> {
  const script = '"$1" link set lo up && shift 2 && exec "$@"'
  const inside = ['--net', '/bin/sh', '-c', `[ -x "$2" ] && ${script}`, 'kabuki', findTool('ip'), findTool('nsenter')]
  cachedIsolationPrefix ??= firstWorkingPrefix(userFlags.map(flags => [findTool('unshare'), ...flags, ...inside]))
  return cachedIsolationPrefix
}

export const canIsolate = async (): Promise<boolean> => (await isolationPrefix()) !== undefined

/** Runs in the new network, and passes sockets to this process: a listener on the API's port, and the ones that `connect` requests. */
const insideScript = `
  const server = net.createServer().listen(port, '127.0.0.1', () => process.send(0, server, () => server.close()))
  process.on('message', ({ id, port }) => {
    const socket = net.connect(port, '127.0.0.1', () => process.send({ id }, socket)).on('error', () => process.send({ id }))
  })`

/**
 * Runs in the host's network, and relays connections from the listener of `insideScript` to the API. It is a separate
 * process so that `settled` can see whether it is busy. It resets only writable sockets, because Node never exits after
 * resetting one that is shutting down.
 */
const outsideScript = `
  process.on('message', (_, server) => {
    server.on('connection', one => {
      const other = net.connect(port, '127.0.0.1')
      for (const [from, to] of [[one, other], [other, one]]) {
        from.setNoDelay().pipe(to)
        from.on('error', () => (to.writable && !to.connecting ? to.resetAndDestroy() : to.destroy())).on('close', () => to.destroySoon())
      }
    })
    process.send(0)
  })`

/** Creates a network in which only the API is reachable, at its usual address. `connect` works only if `acceptsConnections` is true. */
export async function createIsolatedNetwork(apiPort: number, acceptsConnections: boolean): Promise<ProgramNetwork> {
  requireUnix('isolate')
  const args = await isolationPrefix()
  if (args === undefined) throw new Error('isolate: requires Linux, `unshare`, `nsenter`, `ip` and permission to create namespaces')
  const [inside, outside] = [startScript(args, insideScript, apiPort), startScript([], outsideScript, apiPort)] as const
  const namespaceFds: number[] = []
  const close = (): void => {
    for (const child of [inside, outside]) child.kill('SIGKILL')
    for (const descriptor of namespaceFds.splice(0)) closeSync(descriptor)
  }
  try {
    const handover = firstMessage(inside).then(server => outside.send(0, server as Server, () => (server as Server).close()))
    await Promise.all([handover, firstMessage(outside)])
    // An open file descriptor keeps a namespace alive, and lets `nsenter` enter it.
    const names = args.includes('--map-root-user') ? ['net', 'user'] : ['net']
    for (const name of names) namespaceFds.push(openSync(`/proc/${inside.pid}/ns/${name}`, 'r'))
    const nsenterFlags = names.map((name, at) => `--${name}=/proc/${process.pid}/fd/${namespaceFds[at]}`)
    const sockets = new SocketSource(inside)
    const connectInside = (port: number) => sockets.request({ port }).catch(() => undefined)
    if (!acceptsConnections) inside.kill('SIGKILL')
    for (const child of [inside, outside]) for (const handle of [child, child.channel]) handle?.unref()
    return {
      words: [findTool('nsenter'), '--preserve-credentials', ...nsenterFlags],
      pids: [outside.pid as number],
      connect: connectInside,
      close
    }
  } catch (error) {
    close()
    throw error
  }
}

/** The child process exits when its IPC channel to this process closes. */
function startScript(prefix: readonly string[], script: string, port: number): ChildProcess {
  const text = `const net = require('node:net'), port = ${port}; process.on('disconnect', () => process.exit()); ${script}`
  const [program = '', ...args] = [...prefix, process.execPath, '-e', text]
  return spawn(program, args, { detached: true, env: {}, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
}

/** Waits for the child's first message, and resolves to the socket attached to it. */
const firstMessage = (child: ChildProcess): Promise<unknown> =>
  new Promise((resolve, reject) => {
    child.once('message', (_, socket) => resolve(socket)).on('error', reject)
    child.once('exit', () => reject(new Error('isolate: a network helper process exited immediately')))
  })
