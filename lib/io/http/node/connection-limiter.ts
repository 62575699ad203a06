// Applies the limits for unauthenticated connections (`unauthenticated-connections.ts`) to the sockets of one listener.
// Clients on this machine are exempt.

import type { Server, Socket } from 'node:net'
import type { BodyBudget, RequestMetadata } from './exchange.js'
import { UnauthenticatedConnections, unauthenticatedLimits } from './unauthenticated-connections.js'

/** There may be 5,000 real nodes, each with a kubelet and a kube-proxy. */
const connectionsMax = 16_384
const sweepMs = 250
/** The bytes charged for each request in addition to its headers. */
const requestOverheadBytes = 16 << 10

/** All listeners in a thread share the limits, because a thread may run hundreds of kubelets. */
const unauthenticated = new UnauthenticatedConnections()
/**
 * Unauthenticated requests have a separate body budget, so they cannot use up the capacity of other requests or delay
 * them.
 */
const unauthenticatedBodies: BodyBudget = { remainingBytes: 2 * unauthenticatedLimits.bytesMax }

export class ConnectionLimiter {
  /** The TCP sockets underneath TLS, keyed by the client's address and port. */
  readonly #remoteSockets = new Map<string, Socket>()
  readonly #timer: NodeJS.Timeout

  constructor(server: Server, nameOf: (address: string) => string, isRemote: (name: string) => boolean) {
    server.maxConnections = connectionsMax
    server.on('connection', socket => {
      const name = nameOf(socket.remoteAddress ?? '')
      if (!isRemote(name)) return
      const key = clientKeyOf(socket)
      this.#remoteSockets.set(key, socket)
      socket.on('close', () => {
        if (this.#remoteSockets.get(key) === socket) this.#remoteSockets.delete(key)
        unauthenticated.unregister(socket, name)
      })
      unauthenticated.register(socket, name, performance.now())
    })
    this.#timer = setInterval(
      () => this.#remoteSockets.size > 0 && unauthenticated.sweep(performance.now()),
      sweepMs
    ).unref()
  }

  isUnauthenticated(socket: Socket): boolean {
    return this.#findUnauthenticated(socket) !== undefined
  }

  /** Returns the budget for unauthenticated requests, or undefined if the connection is not subject to it. */
  bodyBudgetOf(socket: Socket): BodyBudget | undefined {
    return this.isUnauthenticated(socket) ? unauthenticatedBodies : undefined
  }

  chargeRequest(socket: Socket, { path, headers, repeated = {} }: RequestMetadata): void {
    const tcpSocket = this.#findUnauthenticated(socket)
    if (tcpSocket === undefined) return
    const texts = [path, ...Object.entries(headers).flat(), ...Object.values(repeated).flat()]
    unauthenticated.charge(
      tcpSocket,
      texts.reduce((bytes, { length }) => bytes + length, requestOverheadBytes)
    )
  }

  authenticated(socket: Socket): void {
    const tcpSocket = this.#findUnauthenticated(socket)
    if (tcpSocket !== undefined) unauthenticated.markAuthenticated(tcpSocket)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #findUnauthenticated(socket: Socket): Socket | undefined {
    const tcpSocket = this.#remoteSockets.size === 0 ? undefined : this.#remoteSockets.get(clientKeyOf(socket))
    // A destroyed socket may still deliver requests from data that was read earlier.
    return tcpSocket !== undefined && (tcpSocket.destroyed || unauthenticated.has(tcpSocket)) ? tcpSocket : undefined
  }
}

export const clientKeyOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`
