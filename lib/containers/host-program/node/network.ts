// Connects a host program to the cluster's network.
//
// The program listens on 127.0.0.1, and the address table maps its pod's ports there. Clients therefore obey link
// faults and policies, a port that is not open yet refuses connections, and only connections from real containers need
// a relay. Outgoing calls go through listeners on 127.0.0.1, which connect from the pod's address.
//
// `close` removes all of these listeners and table entries.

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
import { portVariables, programPorts, rewriteServiceAddresses } from '../index.js'

type Env = Readonly<Record<string, string>>

const portsMax = 64
const forwardsMax = 256
const connectionsMax = 1024 // This limit applies to each listener.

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

  /** Allocates a host port for each container port, and returns the environment variables that name them. */
  async expose(): Promise<Env> {
    const { name, pod } = this.#config
    const ports = programPorts(this.#config)
    if (ports.length > portsMax) throw new Error(`a host program can have at most ${portsMax} ports`)
    if (ports.length === 0) this.notes.push(`Container ${name} declares no port, so the cluster cannot reach its PORT`)
    const claims = new Map<number, ClaimedPort>()
    for (const { port, transport } of ports) {
      const existing =
        transport === 'TCP' && !claims.has(port) ? this.#network.addresses.placeOf(transport, pod.ip, port) : undefined
      // Check the port itself, because a thread that died may have left a stale entry in the table.
      if (existing !== undefined && !(await isPortFree(existing.address, existing.port)))
        throw new Error(`port ${port} of the pod is in use`)
      const claim = claims.get(port) ?? (await this.#claim())
      claims.set(port, claim)
      // A claim binds the UDP port, so it must be released before the program can use it.
      if (transport === 'UDP') await claim.release()
      await this.#registerPort({ transport, port, at: { address: loopback, port: claim.port } })
    }
    const hostPorts = new Map([...claims].map(([port, claim]) => [port, claim.port]))
    const [first = (await this.#claim()).port] = hostPorts.values()
    return { ...portVariables(ports, hostPorts), PORT: String(first) }
  }

  /**
   * Opens a local forwarder for each Service in the environment or arguments, and returns both with the addresses
   * rewritten.
   */
  async forward(args: readonly string[]): Promise<ReturnType<typeof rewriteServiceAddresses>> {
    const { env, name } = this.#config
    const destinations = new Map<string, { readonly host: string; readonly port: number }>()
    rewriteServiceAddresses(env, args, (host, port) => void destinations.set(joinHostPort(host, port), { host, port }))
    if (destinations.size > forwardsMax)
      throw new Error(`the pod refers to over ${forwardsMax} Service ports: set enableServiceLinks to false`)
    const localPorts = new Map<string, number>()
    for (const [key, { host, port }] of destinations) {
      const localPort = await this.#listen(loopback, 0, socket => void this.#dial(socket, host, port))
      localPorts.set(key, localPort)
      if (net.isIP(host) === 0)
        this.notes.push(`Container ${name} is given ${loopback}:${localPort} instead of ${key}, and reaches it there`)
    }
    return rewriteServiceAddresses(env, args, (host, port) => localPorts.get(joinHostPort(host, port)))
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

  async #registerPort(moved: MovedPort): Promise<void> {
    const { transport, port, at } = moved
    const { addresses } = this.#network
    const { ip } = this.#config.pod
    if (addresses.boundAt(transport, ip, port) === at.port) return // The container declares this port twice.
    if (!addresses.note(transport, ip, port, at.port, loopback))
      throw new Error('the cluster has reached its limit of listening ports')
    this.#closers.add(
      () => addresses.boundAt(transport, ip, port) === at.port && addresses.note(transport, ip, port, null)
    )
    if (!hasOwnNetwork()) this.moved.push(moved)
    // Real containers do not use the address table, so they need a listener on the pod's address.
    else if (transport === 'TCP')
      await this.#listen(addresses.standIn(ip), port, socket => this.#relay(socket, at.port))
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
