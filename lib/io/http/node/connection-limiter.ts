// Applies the limits for unauthenticated connections (`strangers.ts`) to the sockets of one listener. Clients on this
// machine are exempt.

import type { Server, Socket } from 'node:net'
import type { Asked, BodyBudget } from './exchange.js'
import { Strangers, strangerLimits } from './strangers.js'

/** There may be 5,000 real nodes, each with a kubelet and a kube-proxy. */
const connectionsMax = 16_384
const sweepMs = 250
/** The bytes charged for each request in addition to its headers. */
const requestBytes = 16 << 10

/** All listeners in a thread share the limits, because a thread may run hundreds of kubelets. */
const strangers = new Strangers()
/** Unauthenticated requests have a separate body budget, so they cannot use up the capacity of other requests or delay them. */
const bodies: BodyBudget = { leftBytes: 2 * strangerLimits.bytesMax }

export class ConnectionLimiter {
  /** The TCP sockets underneath TLS, keyed by the client's address and port. */
  readonly #guests = new Map<string, Socket>()
  readonly #timer: NodeJS.Timeout

  constructor(server: Server, nameOf: (address: string) => string, isGuest: (name: string) => boolean) {
    server.maxConnections = connectionsMax
    server.on('connection', socket => {
      const name = nameOf(socket.remoteAddress ?? '')
      if (!isGuest(name)) return
      const at = clientAt(socket)
      this.#guests.set(at, socket)
      socket.on('close', () => {
        if (this.#guests.get(at) === socket) this.#guests.delete(at)
        strangers.closed(socket, name)
      })
      strangers.arrived(socket, name, performance.now())
    })
    this.#timer = setInterval(() => this.#guests.size > 0 && strangers.sweep(performance.now()), sweepMs).unref()
  }

  isStranger(socket: Socket): boolean {
    return this.#strangerAt(socket) !== undefined
  }

  /** Returns the budget for unauthenticated requests, or undefined if the connection is not subject to it. */
  bodiesOf(socket: Socket): BodyBudget | undefined {
    return this.isStranger(socket) ? bodies : undefined
  }

  began(socket: Socket, { path, headers, repeated = {} }: Asked): void {
    const below = this.#strangerAt(socket)
    if (below === undefined) return
    const texts = [path, ...Object.entries(headers).flat(), ...Object.values(repeated).flat()]
    strangers.charge(
      below,
      texts.reduce((bytes, { length }) => bytes + length, requestBytes)
    )
  }

  authenticated(socket: Socket): void {
    const below = this.#strangerAt(socket)
    if (below !== undefined) strangers.proved(below)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #strangerAt(socket: Socket): Socket | undefined {
    const below = this.#guests.size === 0 ? undefined : this.#guests.get(clientAt(socket))
    // A destroyed socket may still deliver requests from data that was read earlier.
    return below !== undefined && (below.destroyed || strangers.has(below)) ? below : undefined
  }
}

export const clientAt = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`
