// Runs several flows concurrently and resumes the calling flow when all have finished, like `Promise.all`. Cancelling
// the calling flow cancels them too.
//
// The actor must forward its `join` message to the `join` method.

import type { DeferredReply, Flow, FlowHandle, Ref } from './actor-definition.js'
import { ask } from './operations-generators-wait-for.js'

export interface JoinProtocol {
  join(id: number): void
}

interface Join {
  remaining: number
  deferredReply?: DeferredReply<void> | undefined
}

interface FlowHost {
  readonly self: string
  run(flow: Flow<void>): FlowHandle
}

const joinTimeoutMs = 600_000 // Flows that wait for a rate limit can take longer, and are then joined again.

export class ParallelFlows {
  readonly #host: FlowHost
  readonly #replyToJoin: (deferred: DeferredReply<void>) => void
  readonly #joins = new Map<number, Join>()
  #lastId = 0

  constructor(host: FlowHost, reply: (deferred: DeferredReply<void>) => void) {
    this.#host = host
    this.#replyToJoin = reply
  }

  /**
   * Returns the results in the order of `flows`. A flow that throws leaves no result, so each flow must record its own
   * errors.
   */
  *all<R>(flows: readonly Flow<R>[]): Flow<R[]> {
    if (flows.length <= 1) return flows.length === 0 ? [] : [yield* flows[0] as Flow<R>]
    const id = ++this.#lastId
    const join: Join = { remaining: flows.length }
    this.#joins.set(id, join)
    const results: R[] = new Array(flows.length)
    const handles = flows.map((flow, index) =>
      this.#host.run(this.#runBranch(join, flow, result => (results[index] = result)))
    )
    try {
      while (join.remaining > 0) yield* ask(this.#host.self as unknown as Ref<JoinProtocol>, joinTimeoutMs, 'join', id)
    } finally {
      this.#joins.delete(id)
      for (const handle of handles) if (!handle.done) handle.cancel()
    }
    return results
  }

  /**
   * Handles the actor's `join` message. It replies immediately if the flows have finished, and otherwise defers the
   * reply until they have.
   */
  join(id: number, defer: () => DeferredReply<void>): DeferredReply<void> | undefined {
    const join = this.#joins.get(id)
    if (join === undefined || join.remaining === 0) return undefined
    join.deferredReply = defer()
    return join.deferredReply
  }

  *#runBranch<R>(join: Join, flow: Flow<R>, storeResult: (result: R) => void): Flow<void> {
    try {
      storeResult(yield* flow)
    } finally {
      join.remaining--
      if (join.remaining === 0 && join.deferredReply !== undefined) this.#replyToJoin(join.deferredReply)
    }
  }
}
