// Holds the flows of one actor that wait in `until`, and resumes each when its condition is true or its time is up.
//
// Guarantee: a flow resumes before any other turn can make its condition false again, and its effects follow all
// effects of the turn that made the condition true, including that turn's response. While no flow waits, this adds no
// timers and no turns.

import { type Context, type Flow, type FlowHandle, sleep } from '../../runtime/actor/index.js'

export interface ConditionWaiter {
  /** Evaluates the condition. */
  isMet(): boolean
  /** Continues the flow in a turn of its own. */
  resume(isMet: boolean): void
  /** Fails the actor, because its flows keep waking each other. */
  fail(): never
}

/**
 * The maximum number of consecutive resumptions. It exceeds the number of flows that can wait, so that one state change
 * can wake them all.
 */
export const resumesMax = 20_000

export class ConditionWaiters {
  readonly #ctx: Context<unknown>
  /** Maps each waiter to the flow that times it out, oldest waiter first. */
  readonly #waiters = new Map<ConditionWaiter, FlowHandle | undefined>()
  #isDue = false
  #isResuming = false

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  add(waiter: ConditionWaiter, timeoutMs: number): void {
    this.#waiters.set(waiter, this.#ctx.run(this.#timeOut(waiter, timeoutMs)))
  }

  /**
   * Call this after each turn. If a condition is met, it only schedules the resumption, because the runtime has not yet
   * recorded the turn's reply.
   */
  check(): void {
    if (this.#waiters.size === 0 || this.#isResuming) return
    for (const waiter of this.#waiters.keys()) {
      if (!waiter.isMet()) continue
      this.#isDue = true
      return void this.#ctx.run(this.#resumeSoon())
    }
  }

  /**
   * Resumes the flows whose conditions are met. Call this before each turn. A resumed flow may make other conditions
   * true, so the method loops until none is met.
   */
  resumeDue(): void {
    if (!this.#isDue) return
    this.#isDue = false
    this.#isResuming = true
    for (let resumes = 0, before = -1; resumes > before;) {
      before = resumes
      for (const [waiter, timeout] of this.#waiters) {
        if (!waiter.isMet()) continue
        if (++resumes > resumesMax) waiter.fail()
        this.#waiters.delete(waiter)
        timeout?.cancel()
        waiter.resume(true)
      }
    }
    this.#isResuming = false
  }

  *#resumeSoon(): Flow<void> {
    yield* sleep('monotonic', 0)
    this.resumeDue()
  }

  *#timeOut(waiter: ConditionWaiter, timeoutMs: number): Flow<void> {
    yield* sleep('monotonic', timeoutMs)
    this.#waiters.set(waiter, undefined) // A generator cannot be cancelled while it runs.
    this.resumeDue()
    if (this.#waiters.delete(waiter)) waiter.resume(false)
  }
}
