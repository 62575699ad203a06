// Forwards host ports to listeners in the cluster's namespace. The ports are on loopback, except for the advertised
// API. Backpressure and half-closes are passed on, and when one side breaks, the other is reset.

import * as dgram from 'node:dgram'
import { once } from 'node:events'
import * as net from 'node:net'
import type { SocketSource } from '../../../io/namespace/node/index.js'
import type { HostListenRequest } from '../../../io/network/index.js'
import { joinSockets, resetSocket } from '../../../io/network/index.js'
import type { SocketAddress } from '../../../io/sockets/index.js'

interface OpenListener {
  readonly boundAddress: SocketAddress
  /** Closes the listener. It is safe to call this more than once. */
  close(): void
}

const connectionsMax = 8192 // This limit applies to each port.
const stalledMs = 30_000
const lingerMs = 100
const backlog = 1024
const sessionsMax = 4096 // The limit on UDP sessions across all ports.
const sessionIdleMs = 30_000 // This matches the kernel's nf_conntrack_udp_timeout.
const queuedDatagramsMax = 16 // How many datagrams a session queues until its socket is ready.

export class HostListeners {
  readonly #sockets: SocketSource
  readonly #byTarget = new Map<string, OpenListener>()
  #sessionCount = 0

  constructor(sockets: SocketSource) {
    this.#sockets = sockets
  }

  /**
   * Listens on the first of the requested addresses that is available. Rejects with the system error for the last
   * address.
   */
  async open({ transport, places, target, isAdvertised = false }: HostListenRequest): Promise<OpenListener> {
    const key = target && `${transport} ${target.address} ${target.port}`
    // A target has only one listener. Any previous listener must therefore be gone, even if we have not been notified
    // yet.
    if (key !== undefined) this.#byTarget.get(key)?.close()
    let failure: unknown = new Error('the relay listens on loopback addresses only')
    for (const place of places.filter(
      ({ address }) => net.isIPv4(address) && (isAdvertised || address.startsWith('127.'))
    )) {
      try {
        return this.#register(
          key,
          await (transport === 'TCP' ? this.#openTcp(place, target, isAdvertised) : this.#openUdp(place, target))
        )
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  #register(key: string | undefined, { boundAddress, close }: OpenListener): OpenListener {
    let isOpen = true
    const closeOnce = (): void => {
      if (!isOpen) return
      isOpen = false
      if (key !== undefined && this.#byTarget.get(key) === opened) this.#byTarget.delete(key)
      close()
    }
    const opened = { boundAddress, close: closeOnce }
    if (key !== undefined) this.#byTarget.set(key, opened)
    return opened
  }

  async #openTcp(
    { address, port }: SocketAddress,
    target: SocketAddress | undefined,
    isAdvertised: boolean
  ): Promise<OpenListener> {
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, client => {
      if (target === undefined) return void client.destroy()
      client.on('error', () => undefined)
      if (isAdvertised) dropWhenClosedOrStalled(client)
      const requested = this.#sockets
        .request({ ...target, transport: 'TCP', ...(isAdvertised && { client: client.remoteAddress }) })
        .catch(() => undefined)
      void requested.then(inner => (inner === undefined ? resetSocket(client) : joinSockets(client, inner)))
    })
    server.maxConnections = connectionsMax
    await once(server.listen({ host: address, port, exclusive: true, backlog }), 'listening')
    server.on('error', () => undefined) // If accept fails with EMFILE, the client waits in the backlog.
    return { boundAddress: { address, port: (server.address() as net.AddressInfo).port }, close: () => server.close() }
  }

  async #openUdp({ address, port }: SocketAddress, target: SocketAddress | undefined): Promise<OpenListener> {
    const socket = dgram.createSocket('udp4')
    await once(socket.bind({ address, port, exclusive: true }), 'listening').catch(error => {
      socket.close()
      throw error
    })
    const sessions = new Map<string, UdpSession>()
    socket.on('error', () => undefined)
    socket.on('message', (bytes, client) => {
      const key = `${client.address} ${client.port}`
      if (!sessions.has(key) && target !== undefined && this.#sessionCount < sessionsMax) {
        const onEnd = (): void => {
          sessions.delete(key)
          this.#sessionCount--
        }
        const session = new UdpSession(response => socket.send(response, client.port, client.address), onEnd)
        sessions.set(key, session)
        this.#sessionCount++
        const requested = this.#sockets.request<dgram.Socket>({ ...target, transport: 'UDP' }).catch(() => undefined)
        void requested.then(inner => session.connect(inner, target))
      }
      sessions.get(key)?.send(bytes)
    })
    const close = (): void => {
      for (const session of [...sessions.values()]) session.end()
      socket.close()
    }
    return { boundAddress: { address, port: socket.address().port }, close }
  }
}

/**
 * The API server limits remote clients by closing their connections. A client that ignores the close, or stops reading,
 * must not keep a connection slot here.
 */
function dropWhenClosedOrStalled(client: net.Socket): void {
  if (client.remoteAddress === undefined) client.destroy()
  client.on('finish', () => setTimeout(() => client.destroy(), lingerMs))
  client.setTimeout(stalledMs).on('timeout', () => client.writableLength > 0 && resetSocket(client))
}

/** Forwards the datagrams of one client through a dedicated socket in the cluster's namespace. */
class UdpSession {
  readonly #respond: (bytes: Buffer) => void
  readonly #onEnd: () => void
  readonly #timer = setTimeout(() => this.end(), sessionIdleMs)
  #socket: dgram.Socket | undefined
  #queued: Buffer[] | undefined = []
  #isClosed = false

  constructor(respond: (bytes: Buffer) => void, onEnd: () => void) {
    this.#respond = respond
    this.#onEnd = onEnd
  }

  connect(socket: dgram.Socket | undefined, { address, port }: SocketAddress): void {
    if (this.#isClosed) return void socket?.close()
    if (socket === undefined) return this.end()
    this.#socket = socket.on('error', () => this.end())
    socket.on('message', bytes => {
      this.#timer.refresh()
      this.#respond(bytes)
    })
    socket.on('connect', () => {
      const queued = this.#queued ?? []
      this.#queued = undefined
      for (const bytes of queued) this.send(bytes)
    })
    socket.connect(port, address)
  }

  send(bytes: Buffer): void {
    this.#timer.refresh()
    if (this.#queued === undefined) this.#socket?.send(bytes)
    else if (this.#queued.length < queuedDatagramsMax) this.#queued.push(bytes)
  }

  end(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    clearTimeout(this.#timer)
    this.#socket?.close()
    this.#onEnd()
  }
}
