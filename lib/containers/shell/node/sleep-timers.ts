// Implements the sleeps of scripts with the dispatcher's timers, so that advancing the cluster's clock also wakes
// sleeping scripts.

import { type Context, type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'

export class SleepTimers {
  readonly #sleeps = new Map<number, { readonly wake: () => void; flow: FlowHandle | undefined }>()
  readonly #requestTimer: (sleeper: { readonly id: number; readonly delayMs: number }) => void
  #lastId = 0
  #isClosed = false

  /** The callback must arrange for `startTimer` to be called in one of the actor's turns. */
  constructor(requestTimer: (sleeper: { readonly id: number; readonly delayMs: number }) => void) {
    this.#requestTimer = requestTimer
  }

  sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#isClosed || signal?.aborted === true) return Promise.resolve()
    return new Promise(resolve => {
      const id = ++this.#lastId
      const wake = (): void => {
        signal?.removeEventListener('abort', wake)
        this.#sleeps.get(id)?.flow?.cancel()
        this.#sleeps.delete(id)
        resolve()
      }
      this.#sleeps.set(id, { wake, flow: undefined })
      signal?.addEventListener('abort', wake)
      this.#requestTimer({ id, delayMs })
    })
  }

  startTimer(ctx: Pick<Context<never>, 'run'>, id: number, delayMs: number): void {
    const sleeper = this.#sleeps.get(id)
    if (sleeper !== undefined) sleeper.flow = ctx.run(this.#sleepAndWake(id, delayMs))
  }

  /** Wakes all sleepers. Later sleeps return immediately. */
  close(): void {
    this.#isClosed = true
    for (const { wake } of this.#sleeps.values()) wake()
  }

  *#sleepAndWake(id: number, delayMs: number): Flow<void> {
    yield* sleep('cluster', delayMs)
    const sleeper = this.#sleeps.get(id)
    if (sleeper === undefined) return
    sleeper.flow = undefined
    sleeper.wake()
  }
}
