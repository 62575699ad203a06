// Holds what the kernels of a simulated world know: who listens where, and the firewall. It carries each connection to
// its server, and applies NetworkPolicies and link faults as the real ports do.

import {
  type Flow,
  isRejecting,
  type LinkCondition,
  type Rejection,
  randomLinkDelayMs,
  reject,
  sleep
} from '../../runtime/actor/index.js'
import { type Firewall, isBlockedByFirewall, noFirewall } from './firewall.js'
import type { FetchResponse, Listener, SocketAddress, SocketsOwner } from './protocol.js'
import type { SimulatedConnection, SimulatedResponse, SimulatedRoute } from './sim-connection.js'

/** The server behind a listener. */
export interface SimulatedListener {
  /** This is false once the owner has died. The address is then free again. */
  isOpen(): boolean
  accept(connection: SimulatedConnection): Flow<SimulatedResponse>
}

/** The machines and pods on the network. Without them, there are no link faults and only actors listen. */
export interface SimulatedPeers {
  /** Returns undefined if no fault applies. `from` is an address, or the name of a machine. */
  route(from: string, to: string): SimulatedRoute | undefined
  isNode(address: string): boolean
  /** Returns the nodes that a load balancer avoids. */
  unavailableNodes(): Pick<Parameters<SocketsOwner['connection']>[0], 'isolated' | 'stopped'>
  /** Called for each attempt to reach an address at which no actor listens, whether or not it arrives. */
  onAttempt(connection: SimulatedConnection): void
  /**
   * Responds for a server that is not an actor. A `silent` machine drops packets, whereas a `paused` process still
   * completes a handshake. A server that exits during the call resets it.
   */
  accept(connection: SimulatedConnection): Flow<FetchResponse | 'refused' | 'silent' | 'paused' | 'reset'>
}

/** How long Linux waits before it first sends a lost packet again. Each later wait is twice as long. */
const resendMs = { handshake: 1_000, data: 200 }

export const listenerKey = ({ transport, address, port }: Listener): string => `${transport} ${address}:${port}`

export class SimulatedNetwork {
  firewall: Firewall = noFirewall
  peers: SimulatedPeers | undefined
  /** The real port of each listener that was remapped, by the key of the requested one. */
  readonly moved = new Map<string, number>()
  readonly #listeners = new Map<string, SimulatedListener>()

  isBound(listener: Listener): boolean {
    return this.#listeners.get(listenerKey(listener))?.isOpen() === true
  }

  /** Returns false if the address is in use. */
  bind(listener: Listener, server: SimulatedListener): boolean {
    if (this.isBound(listener)) return false
    this.#listeners.set(listenerKey(listener), server)
    return true
  }

  unbind(listener: Listener): void {
    this.#listeners.delete(listenerKey(listener))
  }

  locate(listener: Listener): SocketAddress {
    return { address: listener.address, port: this.moved.get(listenerKey(listener)) ?? listener.port }
  }

  *send(connection: SimulatedConnection): Flow<SimulatedResponse> {
    const { listener, client, payload } = connection
    const server = this.#serverAt(listener)
    if (server === undefined) this.peers?.onAttempt(connection)
    if (isBlockedByFirewall(this.firewall, listener.transport, client.address, listener))
      return yield* connection.timeOut()
    const isTcp = listener.transport === 'TCP'
    const failure = yield* this.#roundTrip(connection, isTcp ? resendMs.handshake : Number.POSITIVE_INFINITY)
    if (failure !== undefined) return failure
    const response = server === undefined ? yield* this.#reachPeer(connection) : yield* server.accept(connection)
    if (!isTcp || payload.kind === 'dial' || isFailure(response)) return response
    return (yield* this.#roundTrip(connection, resendMs.data)) ?? response
  }

  #serverAt(listener: Listener): SimulatedListener | undefined {
    const key = listenerKey(listener)
    const port = this.moved.get(key)
    const server = this.#listeners.get(port === undefined ? key : listenerKey({ ...listener, port }))
    return server?.isOpen() === true ? server : undefined
  }

  *#reachPeer(connection: SimulatedConnection): Flow<SimulatedResponse> {
    const { kind } = connection.payload
    const response = this.peers === undefined ? 'refused' : yield* this.peers.accept(connection)
    if (response === 'reset') return reject('ECONNRESET', 'read ECONNRESET')
    if (response === 'refused') return connection.fail('ECONNREFUSED')
    if (response === 'silent') return yield* connection.timeOut()
    if (kind === 'dial') return undefined
    if (response === 'paused') return yield* connection.timeOut()
    return kind === 'fetch' ? response : response.body
  }

  /**
   * Waits for a packet and its reply, and resends it while it is lost. Returns a failure if the client gives up first.
   */
  *#roundTrip(connection: SimulatedConnection, firstResendMs: number): Flow<Rejection | undefined> {
    const random = (): number => connection.caller.ctx.random()
    const isLost = ({ cut, loss = 0 }: LinkCondition): boolean => cut === true || random() < loss
    for (let resendInMs = firstResendMs; ; resendInMs *= 2) {
      const route = this.peers?.route(connection.origin, connection.listener.address)
      if (route === undefined) return undefined
      if (isRejecting(route.out, route.back)) return connection.fail('EHOSTUNREACH')
      const arrives = !isLost(route.out) && !isLost(route.back)
      const waitMs = arrives ? randomLinkDelayMs(route.out, random) + randomLinkDelayMs(route.back, random) : resendInMs
      // A packet that is resent within the last millisecond is too late.
      if (waitMs + 1 > connection.remainingMs()) return yield* connection.timeOut()
      if (waitMs > 0) yield* sleep('monotonic', waitMs)
      if (arrives) return undefined
    }
  }
}

export const isFailure = (response: SimulatedResponse): response is Rejection =>
  typeof response === 'object' && 'code' in response && 'detail' in response
