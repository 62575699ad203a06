// Connection limiter: applies the limits of strangers (strangers.ts) to the sockets of one listener. Clients on this machine pass it unseen.

import type { Server, Socket } from 'node:net'
import type { Asked, BodyBudget } from './exchange.js'
import { Strangers, strangerLimits } from './strangers.js'

/** Every real node has a kubelet and a kube-proxy, and there may be 5,000. */
const connectionsMax = 16_384
const sweepMs = 250
/** What a request counts as, beside its header fields. */
const requestBytes = 16 << 10

/** All listeners of a thread share them: hundreds of kubelets may be there. */
const strangers = new Strangers()
/** Their bodies neither take the room of others' nor wait in line before them. */
const bodies: BodyBudget = { leftBytes: 2 * strangerLimits.bytesMax }

export class ConnectionLimiter {
  /** The sockets below TLS, by the address and port of their client. */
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

  /** Undefined: it is no stranger's. */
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
    // One that was ended may still have requests in what was read before.
    return below !== undefined && (below.destroyed || strangers.has(below)) ? below : undefined
  }
}

export const clientAt = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`
