// ProgramNetwork: how the cluster reaches a program of the host, and how that reaches Services.
//
// The program listens on a port of 127.0.0.1, and the table of addresses leads there whoever dials its pod. So callers keep to cuts and
// policies, a port that is not open yet refuses, and no byte passes through kabuki. Its own calls go through listeners of 127.0.0.1,
// which dial from the pod's address.
// Guarantee: after `close` nothing of it listens, and the table names nothing of it.

import * as net from 'node:net'
import {
  type ClaimedPort,
  claimProgramPort,
  hasOwnNetwork,
  isPortFree,
  joinSockets,
  loopback,
  type Network
} from '../../../io/network/index.js'
import { openTcp, Pipe } from '../../../io/sockets/node/index.js'
import type { ContainerConfig, MovedPort } from '../../../kubernetes/kubelet/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { forwarded, portVariables, programPorts } from '../index.js'

type Env = Readonly<Record<string, string>>

const portsMax = 64
const forwardsMax = 256
const connectionsMax = 1024 // Per listener.

export class ProgramNetwork {
  readonly moved: MovedPort[] = []
  readonly notes: string[] = []
  readonly #network: Network
  readonly #config: ContainerConfig
  readonly #resolve: (name: string) => Promise<readonly string[]>
  readonly #closers = new Set<() => unknown>()

  constructor(network: Network, config: ContainerConfig, resolve: (name: string) => Promise<readonly string[]>) {
    this.#network = network
    this.#config = config
    this.#resolve = resolve
  }

  /** Gives it a port of the host for each of its own. Answers the variables that name them. */
  async expose(): Promise<Env> {
    const { name, pod } = this.#config
    const ports = programPorts(this.#config)
    if (ports.length > portsMax) throw new Error(`a host program can have at most ${portsMax} ports`)
    if (ports.length === 0) this.notes.push(`Container ${name} declares no port, so the cluster cannot reach its PORT`)
    const claims = new Map<number, ClaimedPort>()
    for (const { port, transport } of ports) {
      const known = transport === 'TCP' && !claims.has(port) ? this.#network.addresses.placeOf(transport, pod.ip, port) : undefined
      // A thread that died leaves its notes behind.
      if (known !== undefined && !(await isPortFree(known.address, known.port))) throw new Error(`port ${port} of the pod is in use`)
      const claim = claims.get(port) ?? (await this.#claim())
      claims.set(port, claim)
      if (transport === 'UDP') await claim.release() // A claim holds the UDP port.
      await this.#lead({ transport, port, at: { address: loopback, port: claim.port } })
    }
    const onHost = new Map([...claims].map(([port, claim]) => [port, claim.port]))
    const [first = (await this.#claim()).port] = onHost.values()
    return { ...portVariables(ports, onHost), PORT: String(first) }
  }

  /** Opens a way to each Service that its variables or these arguments name. Answers both with the ways in their place. */
  async forward(args: readonly string[]): Promise<ReturnType<typeof forwarded>> {
    const { env, name } = this.#config
    const wanted = new Map<string, { readonly host: string; readonly port: number }>()
    forwarded(env, args, (host, port) => void wanted.set(joinHostPort(host, port), { host, port }))
    if (wanted.size > forwardsMax) throw new Error(`the pod refers to over ${forwardsMax} Service ports: set enableServiceLinks to false`)
    const ways = new Map<string, number>()
    for (const [key, { host, port }] of wanted) {
      const own = await this.#listen(loopback, 0, socket => void this.#dial(socket, host, port))
      ways.set(key, own)
      if (net.isIP(host) === 0) this.notes.push(`Container ${name} is given ${loopback}:${own} instead of ${key}, and reaches it there`)
    }
    return forwarded(env, args, (host, port) => ways.get(joinHostPort(host, port)))
  }

  close(): void {
    for (const close of this.#closers) close()
    this.#closers.clear()
  }

  async #claim(): Promise<ClaimedPort> {
    const { port, release } = await claimProgramPort()
    let released: Promise<void> | undefined
    const claim = { port, release: () => (released ??= release()) }
    this.#closers.add(claim.release)
    return claim
  }

  async #lead(moved: MovedPort): Promise<void> {
    const { transport, port, at } = moved
    const { addresses } = this.#network
    const { ip } = this.#config.pod
    if (addresses.boundAt(transport, ip, port) === at.port) return // It is declared twice.
    if (!addresses.note(transport, ip, port, at.port, loopback)) throw new Error('the cluster has reached its limit of listening ports')
    this.#closers.add(() => addresses.boundAt(transport, ip, port) === at.port && addresses.note(transport, ip, port, null))
    if (!hasOwnNetwork()) this.moved.push(moved)
    // Real containers know of no table, and dial the pod's address itself.
    else if (transport === 'TCP') await this.#listen(addresses.standIn(ip), port, socket => this.#relay(socket, at.port))
  }

  async #listen(address: string, port: number, accept: (socket: net.Socket) => void): Promise<number> {
    const { socket: server, port: bound } = await openTcp(address, port)
    server.maxConnections = connectionsMax
    server.on('connection', accept)
    this.#closers.add(() => server.close())
    return bound
  }

  async #dial(socket: net.Socket, host: string, port: number): Promise<void> {
    const { ip } = this.#config.pod
    const close = (): void => pipe.break()
    const pipe = new Pipe(socket, { address: host, port }, { address: ip, port: 0 }, () => this.#closers.delete(close))
    this.#closers.add(close)
    const addresses = net.isIP(host) === 0 ? await this.#resolve(host) : [host]
    const endpoints = addresses.map(address => ({ address, port }))
    pipe.connect(this.#network, endpoints, ip, undefined)
  }

  #relay(socket: net.Socket, port: number): void {
    joinSockets(socket.setNoDelay(true), net.connect({ host: loopback, port, noDelay: true }))
  }
}
