// Runs several flows concurrently and resumes the calling flow when all have finished, like `Promise.all`. Cancelling
// the calling flow cancels them too.
//
// The actor must forward its `join` message to the `join` method.

import type { Flow, Later, Ref, Running } from './contract.js'
import { ask } from './flow.js'

export interface JoinProtocol {
  join(id: number): void
}

interface Join {
  left: number
  waiting?: Later<void> | undefined
}

interface Host {
  readonly self: string
  run(flow: Flow<void>): Running
}

const joinTimeoutMs = 600_000 // This is longer than any timeout that the flows use themselves.

export class Joins {
  readonly #host: Host
  readonly #answer: (later: Later<void>) => void
  readonly #joins = new Map<number, Join>()
  #last = 0

  constructor(host: Host, answer: (later: Later<void>) => void) {
    this.#host = host
    this.#answer = answer
  }

  /** Returns the results in the order of `flows`. A flow that throws leaves no result, so each flow must record its own errors. */
  *all<R>(flows: readonly Flow<R>[]): Flow<R[]> {
    if (flows.length <= 1) return flows.length === 0 ? [] : [yield* flows[0] as Flow<R>]
    const id = ++this.#last
    const join: Join = { left: flows.length }
    this.#joins.set(id, join)
    const results: R[] = new Array(flows.length)
    const running = flows.map((flow, index) => this.#host.run(this.#part(join, flow, result => (results[index] = result))))
    try {
      if (join.left > 0) yield* ask(this.#host.self as unknown as Ref<JoinProtocol>, joinTimeoutMs, 'join', id)
    } finally {
      this.#joins.delete(id)
      for (const one of running) if (!one.done) one.cancel()
    }
    return results
  }

  /**
   * Handles the actor's `join` message. It replies immediately if the flows have finished, and otherwise defers the
   * reply until they have.
   */
  join(id: number, defer: () => Later<void>): Later<void> | undefined {
    const join = this.#joins.get(id)
    if (join === undefined || join.left === 0) return undefined
    join.waiting = defer()
    return join.waiting
  }

  *#part<R>(join: Join, flow: Flow<R>, keep: (result: R) => void): Flow<void> {
    try {
      keep(yield* flow)
    } finally {
      join.left--
      if (join.left === 0 && join.waiting !== undefined) this.#answer(join.waiting)
    }
  }
}
