// Creates the network of an isolated program, in which it reaches only the API, Services and pods.
//
// The network has no device but loopback. A helper opens listeners in it, and relay-process.ts serves them from
// outside. The network outlives the program's restarts, and asks the cluster nothing more until the program makes a
// call.

import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync } from 'node:fs'
import { connect, type Server, type Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import { type ProgramAddresses, type ProgramRoute, programRelayUrl } from '../../../hosts/threads/index.js'
import { callControl } from '../../../io/control/node/index.js'
import { SocketSource } from '../../../io/namespace/node/index.js'
import { requireUnix } from '../../../runtime/platform/index.js'
import { errorWithCode, noResponseCode } from '../../../runtime/std/index.js'
import { findTool, isolationPrefix } from '../linux-namespaces.js'
import { type FailedCall, FailedCallCounts } from './failed-calls.js'
import { reservedPorts, webhookClientAddress } from './packet-rules.js'
import { RefusedConnections } from './refused-connections.js'
import type { NetworkEntry, RelayMessage, RelaySettings } from './relay-process.js'

export interface ProgramNetwork {
  /** The prefix that runs a command in this network. */
  readonly words: readonly string[]
  /** The processes that relay the program's requests. */
  readonly pids: readonly number[]
  /** The resolv.conf that the program needs, if it cannot use the host's. */
  readonly resolvConf?: string
  /** Connects to a port on the network's 127.0.0.1. Resolves to undefined if nothing listens there. */
  connect(port: number): Promise<Socket | undefined>
  failedCalls(): Promise<readonly FailedCall[]>
  clearFailedCalls(): void
  close(): void
}

export const hostNetwork: ProgramNetwork = {
  words: [],
  pids: [],
  connect: port =>
    new Promise(resolve => {
      const socket = connect(port, '127.0.0.1', () => resolve(socket)).on('error', () => resolve(undefined))
    }),
  failedCalls: async () => [],
  clearFailedCalls: () => undefined,
  close: () => undefined
}

interface IsolationOptions extends Pick<RelaySettings, 'apiPort' | 'controlSocket' | 'namespace'> {
  /** `connect` works only if this is true. */
  readonly acceptsConnections: boolean
  /** Whether the program was given the API's address on the host. Without nftables, that port then needs a listener. */
  readonly needsApiPort: boolean
}

const timeoutMs = 60_000
const dnsPorts = (port: number) => ({ 'dns-tcp': port, 'dns-udp': port })

/**
 * Runs in the new network, and passes sockets to this process: the relay's listeners, and the ones that `connect`
 * requests.
 */
const insideScript = `
  const net = require('node:net')
  const pass = (name, listener) => listener.on('listening', () => process.send(name, listener, () => listener.close()))
  process.on('disconnect', () => process.exit()).on('message', ({ id, name, port }) => {
    if (name === 'dns-udp') return pass(name, require('node:dgram').createSocket('udp4')).bind(port, '127.0.0.1')
    if (name) return pass(name, net.createServer()).listen(port, name === 'cluster' ? '0.0.0.0' : '127.0.0.1')
    const socket = net.connect({ port, host: '127.0.0.1', localAddress: '${webhookClientAddress}' })
    socket.on('connect', () => process.send({ id }, socket)).on('error', () => process.send({ id }))
  })`

export async function createIsolatedNetwork({
  acceptsConnections,
  needsApiPort,
  ...options
}: IsolationOptions): Promise<ProgramNetwork> {
  requireUnix('isolate')
  const prefix = await isolationPrefix()
  if (prefix === undefined)
    throw new Error('isolate: requires Linux, `unshare`, `nsenter`, `ip` and permission to create namespaces')
  const askCluster = (method: string, params: object) =>
    callControl(options.controlSocket, { method, params }, timeoutMs)
  const addresses = (await askCluster('programAddresses', {})) as ProgramAddresses
  const settings: RelaySettings = { ...options, ...addresses, nsenter: findTool('nsenter') }
  const inside = startHelper([...prefix, process.execPath, '-e', insideScript])
  const relay = startHelper([process.execPath, fileURLToPath(programRelayUrl), JSON.stringify(settings)])
  const descriptors: number[] = []
  const open = (file: string): number =>
    descriptors[descriptors.push(openSync(`/proc/${inside.pid}/${file}`, 'r')) - 1] as number
  const close = (): void => {
    for (const child of [inside, relay]) child.kill('SIGKILL')
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor)
  }
  try {
    await passListeners(inside, relay, {
      api: reservedPorts.api,
      cluster: reservedPorts.relay,
      ...dnsPorts(reservedPorts.dns)
    })
    // An open file descriptor keeps a namespace alive, and lets `nsenter` enter it.
    const names = prefix.includes('--map-root-user') ? ['net', 'user'] : ['net']
    const nsenterFlags = [
      '--preserve-credentials',
      ...names.map(name => `--${name}=/proc/${process.pid}/fd/${open(`ns/${name}`)}`)
    ]
    const refused = new RefusedConnections(nsenterFlags, open('net/snmp'))
    const listRelayFailures = failureReader(relay)
    relay.send({ nsenterFlags } satisfies NetworkEntry)
    // Without a resolv.conf that could be replaced, resolvers ask 127.0.0.1.
    const nameserver = existsSync('/etc/resolv.conf') ? '127.0.0.53' : '127.0.0.1'
    const hasRules = await refused.installRules({ ...settings, nameserver })
    if (!hasRules)
      await passListeners(inside, relay, { ...dnsPorts(53), ...(needsApiPort && { api: options.apiPort }) })
    // The relay's first response shows that it serves the listeners.
    await listRelayFailures()
    const sockets = new SocketSource(inside)
    if (!acceptsConnections) inside.kill('SIGKILL')
    for (const child of [inside, relay]) for (const handle of [child, child.channel]) handle?.unref()
    return {
      words: [settings.nsenter, ...nsenterFlags],
      pids: [relay.pid as number],
      resolvConf: formatResolvConf(hasRules ? nameserver : '127.0.0.1', options.namespace),
      connect: port => sockets.request({ port }).catch(() => void refused.discountOwn()),
      async failedCalls() {
        const findRoute = (destination: object) => askCluster('programRoute', destination) as Promise<ProgramRoute>
        const counts = new FailedCallCounts()
        for (const call of (await Promise.all([refused.list(findRoute), listRelayFailures()])).flat()) counts.add(call)
        return counts.list()
      },
      clearFailedCalls() {
        relay.send('clear' satisfies RelayMessage)
        refused.clear()
      },
      close
    }
  } catch (error) {
    close()
    throw error
  }
}

const formatResolvConf = (nameserver: string, namespace: string): string =>
  `nameserver ${nameserver}\nsearch ${namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n`

/** The child process exits when its IPC channel to this process closes. */
const startHelper = ([program = '', ...args]: readonly string[]): ChildProcess =>
  spawn(program, args, { detached: true, env: {}, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })

function passListeners(
  inside: ChildProcess,
  relay: ChildProcess,
  ports: Partial<Record<RelayMessage, number>>
): Promise<void> {
  return new Promise((resolve, reject) => {
    let remaining = Object.keys(ports).length
    inside.on('message', function pass(name, listener: Server) {
      relay.send(name, listener, () => {
        listener.close()
        if (--remaining > 0) return
        inside.off('message', pass)
        resolve()
      })
    })
    for (const [name, port] of Object.entries(ports)) inside.send({ name, port })
    for (const child of [inside, relay])
      child
        .on('error', reject)
        .once('exit', () => reject(new Error('isolate: a network helper process exited immediately')))
  })
}

/** Returns a function that asks the relay for its failed calls. The relay responds in order. */
function failureReader(relay: ChildProcess): () => Promise<readonly FailedCall[]> {
  const waiting: ((calls?: readonly FailedCall[]) => void)[] = []
  relay.on('message', calls => waiting.shift()?.(calls as readonly FailedCall[]))
  relay.on('disconnect', () => {
    for (const settle of waiting.splice(0)) settle()
  })
  return () =>
    new Promise((resolve, reject) => {
      const settle = (calls?: readonly FailedCall[]): void => {
        clearTimeout(timer)
        if (calls === undefined)
          reject(
            errorWithCode(
              'isolate: the network relay does not respond: call run() to start a new program',
              noResponseCode
            )
          )
        else resolve(calls)
      }
      const timer = setTimeout(settle, timeoutMs)
      if (!relay.connected) return settle()
      waiting.push(settle)
      relay.send('list' satisfies RelayMessage)
    })
}
