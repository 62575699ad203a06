// A connection on a simulated network is a single request and its response. It runs as a flow of the client's sockets
// port, and takes as long as the link faults on its route make it.

import { type Flow, type LinkCondition, type Rejection, reject, sleep } from '../../runtime/actor/index.js'
import type { FetchRequest, FetchResponse, Listener, SocketAddress } from './protocol.js'

export type SimulatedPayload =
  | { readonly kind: 'dial' }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'fetch'; readonly request: FetchRequest }

/** A dial that succeeds gets undefined. */
export type SimulatedResponse = FetchResponse | Uint8Array | undefined | Rejection

/** The link conditions from a client to a server, and back. */
export interface SimulatedRoute {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

export interface SimulatedClient {
  readonly ctx: { readonly nowMs: number; random(): number }
  readonly deadlineMs: number
  /** The `tag` of the client's request. */
  readonly tag: number | undefined
}

export class SimulatedConnection {
  /** The address and port to which this hop goes. */
  readonly listener: Listener
  /** The source that the server sees. */
  readonly client: SocketAddress
  /** Where this hop begins, as an address or the name of a machine. */
  readonly origin: string
  readonly payload: SimulatedPayload
  readonly caller: SimulatedClient

  constructor(
    listener: Listener,
    client: SocketAddress,
    origin: string,
    payload: SimulatedPayload,
    caller: SimulatedClient
  ) {
    this.listener = listener
    this.client = client
    this.origin = origin
    this.payload = payload
    this.caller = caller
  }

  /** Returns the hop from a proxy to one of its endpoints. */
  forwardTo(
    { address, port }: SocketAddress,
    origin: string,
    source = this.client.address,
    payload = this.payload
  ): SimulatedConnection {
    const endpoint = { transport: this.listener.transport, address, port }
    return new SimulatedConnection(endpoint, { address: source, port: this.client.port }, origin, payload, this.caller)
  }

  remainingMs(): number {
    return Math.max(0, this.caller.deadlineMs - this.caller.ctx.nowMs)
  }

  fail(code: string): Rejection {
    return reject(code, `connect ${code} ${this.listener.address}:${this.listener.port}`)
  }

  /** Waits until the client gives up. */
  *timeOut(): Flow<Rejection> {
    yield* sleep('monotonic', this.remainingMs())
    return this.fail('ETIMEDOUT')
  }
}
