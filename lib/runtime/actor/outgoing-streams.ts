// Tracks the streams that an actor produces, and the flows that wait for a consumer to grant more credit.

import type { Envelope } from './envelope.js'
import type { IncomingRequests, RequestKey } from './incoming-requests.js'
import { type FlowRun, neverMs, type Wait, type Waits } from './pending-deadlines.js'
import { type SinkOwner, SinkState } from './stream.js'

export class OutgoingStreams {
  readonly #owner: SinkOwner
  readonly #requests: IncomingRequests
  readonly #waits: Waits
  readonly #creditWaits = new Map<SinkState, Wait>()

  constructor(owner: SinkOwner, requests: IncomingRequests, waits: Waits) {
    this.#owner = owner
    this.#requests = requests
    this.#waits = waits
  }

  /** Accepts a request for a stream. */
  open(request: Envelope): SinkState {
    const { from: to, incarnation, id, body, stamp = 0 } = request
    const [window] = body as readonly [number, unknown]
    const sink = new SinkState(this.#owner, to, incarnation, id, window)
    // The request is already registered if its flow waited before opening the stream. Reuse that entry, so that the
    // flow ends when the consumer leaves.
    const pending = this.#requests.get(request) ?? this.#requests.add(request)
    pending.sink = sink
    this.#owner.record({
      kind: 'opened',
      from: this.#owner.address,
      to,
      incarnation,
      id,
      type: '',
      body: undefined,
      count: 0,
      stamp
    })
    return sink
  }

  sinkOf(request: RequestKey): SinkState | undefined {
    return this.#requests.get(request)?.sink
  }

  /** Suspends the flow until there is credit. */
  suspend(run: FlowRun, sink: SinkState): void {
    run.wait = this.#waits.arm('credit', 'monotonic', neverMs, run)
    this.#creditWaits.set(sink, run.wait)
  }

  /** Removes and returns the flow that is waiting for credit on a sink, if there is one. */
  takeWaitingFlow(sink: SinkState): FlowRun | undefined {
    const wait = this.#creditWaits.get(sink)
    if (wait !== undefined) this.#creditWaits.delete(sink)
    return wait?.run
  }

  /** Removes the wait of a flow that was cancelled. */
  cancelWait(wait: Wait): void {
    for (const [sink, waiting] of this.#creditWaits) if (waiting === wait) this.#creditWaits.delete(sink)
  }
}
