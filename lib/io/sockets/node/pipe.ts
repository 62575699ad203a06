// A pipe is an accepted TCP connection that waits until an endpoint is chosen, and is then proxied to it in both
// directions.
//
// A slow reader slows the writer, so at most 64 KiB are buffered in each direction. Half-closes are forwarded. If one
// side fails, the other is reset.

import type * as net from 'node:net'
import { type Network, type Route, resetSocket, synTimeoutMs } from '../../network/index.js'
import type { Destination, SocketAddress } from '../index.js'

export class Pipe {
  readonly client: SocketAddress
  readonly listener: SocketAddress
  endpoint: SocketAddress | undefined
  route = (): Route | undefined => undefined
  readonly #socket: net.Socket
  readonly #ended: (pipe: Pipe, refused: boolean) => void
  #upstream: net.Socket | undefined
  #over = false

  /** `ended` is called once, when both sides are closed. Its `refused` argument is true if no endpoint was reached. */
  constructor(socket: net.Socket, listener: SocketAddress, client: SocketAddress, ended: (pipe: Pipe, refused: boolean) => void) {
    this.#socket = socket
    this.listener = listener
    this.client = client
    this.#ended = ended
    socket.setNoDelay(true)
    socket.on('error', () => this.break())
    socket.on('close', () => this.#closed())
  }

  /** Tries the endpoints in order. If none accepts, the client's connection is reset. */
  connect(network: Network, endpoints: readonly Destination[], from: string, machine: string | undefined): void {
    if (this.#over) return
    const [endpoint, ...others] = endpoints
    if (endpoint === undefined) return this.break()
    this.endpoint = endpoint
    const to = { ...endpoint, via: { client: this.client.address, listener: this.listener } }
    const source = network.sourceFor(from, endpoint)
    this.route = () => network.routeTo(to, source, machine)
    this.#upstream = network.connect(to, source, machine, synTimeoutMs, (error, upstream) => {
      if (this.#over) upstream.destroy()
      else if (error !== undefined) {
        this.endpoint = undefined
        this.connect(network, others, from, machine)
      } else {
        network.addresses.handshakes.confirm(this.#socket)
        this.#join(upstream)
      }
    })
  }

  /** Resets both sides. This is used when a link is cut or the endpoints refuse the connection. */
  break(): void {
    if (this.#over) return
    this.#over = true
    resetSocket(this.#socket)
    if (this.#upstream !== undefined) resetSocket(this.#upstream)
    this.#ended(this, this.endpoint === undefined)
  }

  #join(upstream: net.Socket): void {
    upstream.on('error', () => this.break())
    upstream.on('close', () => this.#closed())
    this.#socket.pipe(upstream)
    upstream.pipe(this.#socket)
  }

  #closed(): void {
    if (this.#over || !this.#socket.closed) return
    if (this.#upstream !== undefined && !this.#upstream.closed) {
      if (!this.#socket.readableEnded || !this.#socket.writableFinished) this.break()
      return
    }
    this.#over = true
    this.#ended(this, this.endpoint === undefined)
  }
}
