// A pipe is an accepted TCP connection that waits until an endpoint is chosen, and is then proxied to it in both
// directions.
//
// A slow reader slows the writer, so at most 64 KiB are buffered in each direction. Half-closes are forwarded. If one
// side fails, the other is reset.

import type * as net from 'node:net'
import { type Network, type RouteConditions, resetSocket, synTimeoutMs } from '../../network/index.js'
import type { Destination, SocketAddress } from '../index.js'

export class Pipe {
  readonly client: SocketAddress
  readonly listener: SocketAddress
  endpoint: SocketAddress | undefined
  route = (): RouteConditions | undefined => undefined
  readonly #socket: net.Socket
  readonly #onEnded: (pipe: Pipe, refused: boolean) => void
  #upstream: net.Socket | undefined
  #hasEnded = false

  /** `ended` is called once, when both sides are closed. Its `refused` argument is true if no endpoint was reached. */
  constructor(
    socket: net.Socket,
    listener: SocketAddress,
    client: SocketAddress,
    ended: (pipe: Pipe, refused: boolean) => void
  ) {
    this.#socket = socket
    this.listener = listener
    this.client = client
    this.#onEnded = ended
    socket.setNoDelay(true)
    socket.on('error', () => this.break())
    socket.on('close', () => this.#handleClose())
  }

  /** Tries the endpoints in order. If none accepts, the client's connection is reset. */
  connect(network: Network, endpoints: readonly Destination[], from: string, machine: string | undefined): void {
    if (this.#hasEnded) return
    const [endpoint, ...others] = endpoints
    if (endpoint === undefined) return this.break()
    this.endpoint = endpoint
    const to = { ...endpoint, via: { client: this.client.address, listener: this.listener } }
    const source = network.sourceFor(from, endpoint)
    this.route = () => network.routeTo(to, source, machine)
    this.#upstream = network.connect(to, source, machine, synTimeoutMs, (error, upstream) => {
      if (this.#hasEnded) upstream.destroy()
      else if (error !== undefined) {
        this.endpoint = undefined
        this.connect(network, others, from, machine)
      } else {
        network.addresses.handshakes.confirm(this.#socket)
        this.#join(upstream)
      }
    })
  }

  /** Never confirms the handshake, so that a client in the cluster waits as if its packets were lost. */
  drop(): void {
    this.#socket.setTimeout(synTimeoutMs, () => this.break())
    this.#socket.on('end', () => this.break())
    this.#socket.resume()
  }

  /** Resets both sides, for example when one side fails, a link is cut, or all endpoints refuse the connection. */
  break(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    resetSocket(this.#socket)
    if (this.#upstream !== undefined) resetSocket(this.#upstream)
    this.#onEnded(this, this.endpoint === undefined)
  }

  #join(upstream: net.Socket): void {
    upstream.on('error', () => this.break())
    upstream.on('close', () => this.#handleClose())
    this.#socket.pipe(upstream)
    upstream.pipe(this.#socket)
  }

  #handleClose(): void {
    if (this.#hasEnded || !this.#socket.closed) return
    if (this.#upstream !== undefined && !this.#upstream.closed) {
      if (!this.#socket.readableEnded || !this.#socket.writableFinished) this.break()
      return
    }
    this.#hasEnded = true
    this.#onEnded(this, this.endpoint === undefined)
  }
}
