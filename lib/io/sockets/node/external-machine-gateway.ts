// The gateway lets other machines reach pods, nodes and load balancers. These listen on loopback aliases of their
// routable addresses (lib/io/network/address-table.ts). Once the routable addresses are configured on this machine, the
// gateway listens on each of their ports and proxies the clients.
//
// It listens only within its range, and only where the cluster has a listener. Servers see the client's real address,
// and network policies apply. Routes may be added and removed while it runs.

import { existsSync } from 'node:fs'
import type * as net from 'node:net'
import { outside } from '../../../runtime/actor/index.js'
import { formatIp, type IpRange, ipAt, joinHostPort } from '../../../runtime/std/index.js'
import type { Network } from '../../network/index.js'
import { type ExposureStatus, isGateway, type Listener, realNodePorts } from '../index.js'
import type { OwnerResponder } from './actor-served-connections.js'
import { openTcp } from './open-tcp-listener.js'
import { Pipe } from './proxied-tcp-connection.js'
import { openUdp, UdpListener, type UdpSession } from './udp-proxy-listener.js'

/**
 * Limit for TCP connections and, separately, UDP sessions. It is half the limit of the fabric, to which NodePorts lead.
 */
const connectionsMax = 4096
/** This limit prevents one client from using up all connections. */
const connectionsPerClientMax = 1024
/** Every DNS query creates a session, which can hold a socket for 30 s. */
const sessionsPerClientMax = 256
const pollIntervalMs = 50
const reportedFailuresMax = 8
/** kubeadm writes this file before it starts a kubelet, and `kubeadm reset` removes it. */
const kubeletConfigFile = '/var/lib/kubelet/config.yaml'

export class Gateway {
  readonly #network: Network
  readonly #responder: OwnerResponder
  readonly #range: IpRange
  readonly #servers = new Map<string, { close(): unknown }>()
  /** Maps each listener that could not be bound to the system's error code. */
  readonly #failing = new Map<string, string>()
  readonly #pipes = new ConnectionsByClient<Pipe>()
  readonly #sessions = new ConnectionsByClient<UdpSession>()
  readonly #timer: NodeJS.Timeout
  #syncedChangeCount = -1
  #isRealNode = false
  #isBusy = false
  #isClosed = false

  constructor(network: Network, responder: OwnerResponder, range: IpRange) {
    this.#network = network
    this.#responder = responder
    this.#range = range
    this.#timer = setInterval(() => void this.#syncListeners(), pollIntervalMs).unref()
  }

  /** Checks whether the range is configured on this machine, and retries the listeners that failed. */
  async check(): Promise<ExposureStatus> {
    const isRouted = await openUdp(formatIp(ipAt(this.#range, 1)), 0).then(
      ({ socket }) => Boolean(socket.close()),
      ({ code }) => code !== 'EADDRNOTAVAIL' && this.#network.addresses.isExposed
    )
    if (isRouted !== this.#network.addresses.isExposed || this.#failing.size > 0) this.#syncedChangeCount = -1
    this.#network.addresses.isExposed = isRouted
    const isRealNode = existsSync(kubeletConfigFile)
    if (isRealNode !== this.#isRealNode) this.#syncedChangeCount = -1
    this.#isRealNode = isRealNode
    await this.#syncListeners()
    return {
      isRouted,
      failing: [...this.#failing].slice(0, reportedFailuresMax).map(([name, code]) => `${name} ${code}`)
    }
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#timer)
    for (const server of this.#servers.values()) server.close()
    for (const pipe of [...this.#pipes.all]) pipe.break()
  }

  async #syncListeners(): Promise<void> {
    const { addresses } = this.#network
    if (this.#isBusy || this.#isClosed || this.#syncedChangeCount === addresses.changes) return
    this.#isBusy = true
    this.#syncedChangeCount = addresses.changes
    const isFree = ({ address, port }: Listener): boolean =>
      !(this.#isRealNode && isGateway(address) && realNodePorts.includes(port))
    const desired = new Map(
      (addresses.isExposed ? addresses.listenersIn(this.#range) : [])
        .filter(isFree)
        .map(listener => [listenerKey(listener), listener])
    )
    for (const name of this.#failing.keys()) if (!desired.has(name)) this.#failing.delete(name)
    for (const [name, server] of this.#servers) if (!desired.has(name) && this.#servers.delete(name)) server.close()
    for (const [name, listener] of desired) {
      if (this.#servers.has(name)) continue
      try {
        const server = await (listener.transport === 'TCP' ? this.#listenTcp(listener) : this.#listenUdp(listener))
        this.#failing.delete(name)
        if (this.#isClosed) server.close()
        else this.#servers.set(name, server)
      } catch (error) {
        this.#failing.set(name, (error as NodeJS.ErrnoException).code ?? 'failed')
      }
    }
    this.#isBusy = false
  }

  async #listenTcp({ address, port }: Listener): Promise<net.Server> {
    const { socket: server } = await openTcp(address, port)
    return server.on('connection', socket => {
      const client = this.#network.clientOf(socket)
      if (
        this.#pipes.all.size >= connectionsMax ||
        this.#pipes.forClient(client.address).size >= connectionsPerClientMax
      )
        return void socket.destroy()
      const pipe: Pipe = new Pipe(socket, { address, port }, client, () => this.#pipes.delete(pipe))
      this.#pipes.add(pipe)
      pipe.connect(this.#network, [{ address, port }], client.address, outside)
    })
  }

  async #listenUdp({ address, port }: Listener): Promise<UdpListener> {
    const { socket } = await openUdp(address, port)
    const onSessionStarted = (session: UdpSession): boolean => {
      // Most sessions are idle long before they expire, so evict the oldest at the limit.
      const sameClient = this.#sessions.forClient(session.client.address)
      const [oldest] =
        sameClient.size >= sessionsPerClientMax
          ? sameClient
          : this.#sessions.all.size >= connectionsMax
            ? this.#sessions.all
            : []
      oldest?.end()
      this.#sessions.add(session)
      session.connect(this.#network, { address, port }, session.client.address, outside)
      return true
    }
    return new UdpListener(socket, { address, port }, undefined, this.#responder, onSessionStarted, session =>
      this.#sessions.delete(session)
    )
  }
}

const listenerKey = ({ transport, address, port }: Listener): string => `${transport} ${joinHostPort(address, port)}`

/** A set of connections in arrival order, with an index by client address. */
class ConnectionsByClient<C extends { readonly client: { readonly address: string } }> {
  readonly all = new Set<C>()
  readonly #byAddress = new Map<string, Set<C>>()

  forClient(address: string): Set<C> {
    return this.#byAddress.get(address) ?? new Set()
  }

  add(connection: C): void {
    this.all.add(connection)
    this.#byAddress.set(connection.client.address, this.forClient(connection.client.address).add(connection))
  }

  delete(connection: C): void {
    const sameClient = this.forClient(connection.client.address)
    this.all.delete(connection)
    sameClient.delete(connection)
    if (sameClient.size === 0) this.#byAddress.delete(connection.client.address)
  }
}
