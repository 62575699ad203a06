// Implements a UDP listener that keeps a session between each client and one endpoint, as conntrack does.
//
// A session ends after `sessionIdleMs` without a datagram, or when its endpoint is unreachable. The next datagram
// starts a new session. A DNS session also ends once all its queries have a response, because resolvers use a new port
// for each lookup and would exhaust the sessions.

import * as dgram from 'node:dgram'
import { applyFaultsToDatagram, hostDatagramRoute, type Network, type RouteConditions } from '../../network/index.js'
import type { Destination, ListenOptions, SocketAddress } from '../index.js'
import type { OwnerResponder } from './actor-served-connections.js'

/** Avoids `dgram.createSocket`, which a module's thread watches to notice the module's own sockets. */
export const createSocket = (type: dgram.SocketType): dgram.Socket => Reflect.construct(dgram.Socket, [type])

export const sessionIdleMs = 30_000 // This matches Linux's nf_conntrack_udp_timeout.
const waitingMax = 16 // The limit on datagrams that are buffered until an endpoint is chosen.
const dnsPort = 53
const dnsHeaderBytes = 12
const queriesMax = 256

export class UdpSession {
  /** The client's address in the cluster. */
  readonly client: SocketAddress
  /** The address from which its datagrams really come. */
  readonly #peer: SocketAddress
  readonly listener: UdpListener
  endpoint: SocketAddress | undefined
  #socket: dgram.Socket | undefined
  #waiting: Buffer[] | undefined = []
  #timer: NodeJS.Timeout
  route = (): RouteConditions | undefined => undefined
  #hasEnded = false
  /** The IDs of the pending DNS queries, or undefined if this session does not track them. */
  #queries: Set<number> | undefined

  constructor(listener: UdpListener, client: SocketAddress, peer: SocketAddress) {
    this.#peer = peer
    this.listener = listener
    this.client = client
    this.#queries = listener.requested.port === dnsPort ? new Set() : undefined
    this.#timer = setTimeout(() => this.end(), sessionIdleMs).unref()
  }

  send(bytes: Buffer): void {
    this.#timer.refresh()
    if (bytes.length < dnsHeaderBytes || this.#queries?.size === queriesMax) this.#queries = undefined
    this.#queries?.add(bytes.readUInt16BE(0))
    if (this.#waiting === undefined)
      applyFaultsToDatagram(this.route()?.out, () => this.#hasEnded || this.#socket?.send(bytes))
    else if (this.#waiting.length < waitingMax) this.#waiting.push(bytes)
  }

  /** UDP has no handshake that could fail, so only one endpoint is tried. */
  connect(network: Network, endpoint: Destination | undefined, from: string, machine: string | undefined): void {
    if (this.#hasEnded) return
    if (endpoint === undefined) return this.end()
    const target = network.resolveTarget('UDP', endpoint, network.sourceFor(from, endpoint), machine)
    if (typeof target === 'string') return this.end()
    this.endpoint = endpoint
    const via = { client: this.client.address, listener: this.listener.requested }
    this.route = () => network.routeTo({ ...endpoint, via }, from, machine)
    const socket = createSocket(familyOf(target.host))
    this.#socket = socket
    socket.on('error', () => this.end())
    socket.on('message', bytes => {
      this.#timer.refresh()
      applyFaultsToDatagram(this.route()?.back, () => this.#hasEnded || this.#reply(bytes))
    })
    target.identify?.(socket)
    socket.bind({ port: 0, ...(target.localAddress !== undefined && { address: target.localAddress }) }, () => {
      if (this.#hasEnded) return
      socket.connect(target.port, target.host, (error?: Error) => {
        if (error !== undefined) return this.end()
        if (this.#hasEnded) return
        const waiting = this.#waiting ?? []
        this.#waiting = undefined
        for (const bytes of waiting) this.send(bytes)
      })
    })
  }

  #reply(bytes: Buffer): void {
    this.listener.reply(bytes, this.#peer)
    if (bytes.length >= dnsHeaderBytes && this.#queries?.delete(bytes.readUInt16BE(0)) && this.#queries.size === 0)
      this.end()
  }

  end(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    clearTimeout(this.#timer)
    this.#waiting = undefined
    this.#socket?.close()
    this.listener.removeSession(this)
  }
}

export class UdpListener {
  readonly requested: SocketAddress
  readonly sessions = new Map<string, UdpSession>()
  readonly #socket: dgram.Socket
  readonly #onSessionEnded: (session: UdpSession) => void
  #isClosed = false

  /** `onSessionStarted` is called for each new client, and returns false to reject it. */
  constructor(
    socket: dgram.Socket,
    requested: SocketAddress,
    serves: ListenOptions['serves'],
    responder: OwnerResponder,
    onSessionStarted: (session: UdpSession) => boolean,
    onSessionEnded: (session: UdpSession) => void
  ) {
    this.requested = requested
    this.#socket = socket
    this.#onSessionEnded = onSessionEnded
    socket.on('error', () => undefined)
    const localPort = socket.address().port
    socket.on('message', (bytes, peer) => {
      const ends = { remoteAddress: peer.address, remotePort: peer.port, localPort }
      const client = responder.network.clientOf(ends, 'UDP')
      if (serves !== undefined) {
        const route = () => hostDatagramRoute(responder.network, ends, requested)
        const reply = (response: Uint8Array): void =>
          applyFaultsToDatagram(route()?.back, () => this.reply(response, peer))
        return applyFaultsToDatagram(route()?.out, () => {
          if (serves !== 'owner') reply(serves === 'echo' ? bytes : serves)
          else if (!this.#isClosed)
            void responder.serveDatagram({ listener: requested, client, bytes: new Uint8Array(bytes) }, reply)
        })
      }
      const key = `${client.address}:${client.port}`
      let session = this.sessions.get(key)
      if (session === undefined) {
        session = new UdpSession(this, client, peer)
        this.sessions.set(key, session)
        if (!onSessionStarted(session)) return session.end()
      }
      session.send(bytes)
    })
  }

  reply(bytes: Uint8Array, client: SocketAddress): void {
    if (!this.#isClosed) this.#socket.send(bytes, client.port, client.address, () => undefined)
  }

  removeSession(session: UdpSession): void {
    this.sessions.delete(`${session.client.address}:${session.client.port}`)
    this.#onSessionEnded(session)
  }

  close(): void {
    this.#isClosed = true
    for (const session of [...this.sessions.values()]) session.end()
    this.#socket.close()
  }
}

/** Avoids `isIPv6`, because compiling its pattern costs each thread several milliseconds. */
export const familyOf = (address: string): 'udp4' | 'udp6' => (address.includes(':') ? 'udp6' : 'udp4')

export const openUdp = (address: string, port: number) =>
  new Promise<{ socket: dgram.Socket; port: number }>((resolve, reject) => {
    const socket = createSocket(familyOf(address))
    socket.once('error', error => {
      socket.close()
      reject(error)
    })
    socket.bind({ address, port, exclusive: true }, () => {
      socket.removeAllListeners('error')
      resolve({ socket, port: socket.address().port })
    })
  })
