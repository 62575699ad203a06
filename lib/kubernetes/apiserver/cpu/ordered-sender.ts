// Sends to watchers when the cores have done the work for them, and always in the order in which the work was queued.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { LinkedQueue } from '../../../runtime/std/index.js'
import type { ServerContext } from '../context/actor-protocol.js'

interface Delivery {
  readonly queuedMs: number
  readonly dueMs: number
  /** The first revision that it sends, if it sends events. */
  readonly revision: number | undefined
  readonly send: () => void
  next: Delivery | undefined
}

/** A delivery that is due within this time needs no timer. It is short, so that few watchers take less than many. */
const unnoticedDelayMs = 0.2

export class OrderedSender {
  readonly #ctx: Pick<ServerContext, 'nowMs' | 'run'>
  readonly #queue = new LinkedQueue<Delivery>()
  #isDraining = false

  constructor(ctx: Pick<ServerContext, 'nowMs' | 'run'>) {
    this.#ctx = ctx
  }

  get isBehind(): boolean {
    return this.#queue.first !== undefined
  }

  /** How long the oldest delivery has waited. */
  get lagMs(): number {
    const { first } = this.#queue
    return first === undefined ? 0 : this.#ctx.nowMs - first.queuedMs
  }

  /** The revision up to which all events have been sent, or undefined if none waits. */
  get sentRevision(): number | undefined {
    let revision = Number.POSITIVE_INFINITY
    for (let delivery = this.#queue.first; delivery !== undefined; delivery = delivery.next)
      revision = Math.min(revision, delivery.revision ?? revision)
    return revision === Number.POSITIVE_INFINITY ? undefined : revision - 1
  }

  enqueue(send: () => void, delayMs = 0, revision?: number): void {
    if (!this.isBehind && delayMs <= unnoticedDelayMs) return send()
    const { nowMs } = this.#ctx
    this.#queue.push({ queuedMs: nowMs, dueMs: nowMs + delayMs, revision, send, next: undefined })
    if (!this.#isDraining) this.#ctx.run(this.#drain())
  }

  /** Sends everything at once. */
  flush(): void {
    while (this.isBehind) this.#queue.shift()?.send()
  }

  *#drain(): Flow<void> {
    this.#isDraining = true
    try {
      for (let first = this.#queue.first; first !== undefined; first = this.#queue.first) {
        const delayMs = first.dueMs - this.#ctx.nowMs
        if (delayMs > 0) yield* sleep('monotonic', delayMs)
        if (this.#queue.first === first) this.#queue.shift()?.send()
      }
    } finally {
      this.#isDraining = false
    }
  }
}
