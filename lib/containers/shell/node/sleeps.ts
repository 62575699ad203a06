// Implements the sleeps of scripts with the dispatcher's timers, so that advancing the cluster's clock also wakes sleeping scripts.

import { type Context, type Flow, type Running, sleep } from '../../../runtime/actor/index.js'

export class Sleeps {
  readonly #sleeps = new Map<number, { readonly wake: () => void; running: Running | undefined }>()
  readonly #tell: (sleeper: { readonly id: number; readonly delayMs: number }) => void
  #idLast = 0
  #over = false

  /** The callback must arrange for `begin` to be called in one of the actor's turns. */
  constructor(tell: (sleeper: { readonly id: number; readonly delayMs: number }) => void) {
    this.#tell = tell
  }

  sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#over || signal?.aborted === true) return Promise.resolve()
    return new Promise(resolve => {
      const id = ++this.#idLast
      const wake = (): void => {
        signal?.removeEventListener('abort', wake)
        this.#sleeps.get(id)?.running?.cancel()
        this.#sleeps.delete(id)
        resolve()
      }
      this.#sleeps.set(id, { wake, running: undefined })
      signal?.addEventListener('abort', wake)
      this.#tell({ id, delayMs })
    })
  }

  begin(ctx: Pick<Context<never>, 'run'>, id: number, delayMs: number): void {
    const sleeper = this.#sleeps.get(id)
    if (sleeper !== undefined) sleeper.running = ctx.run(this.#sleeping(id, delayMs))
  }

  /** Wakes all sleepers. Later sleeps return immediately. */
  end(): void {
    this.#over = true
    for (const { wake } of this.#sleeps.values()) wake()
  }

  *#sleeping(id: number, delayMs: number): Flow<void> {
    yield* sleep('cluster', delayMs)
    const sleeper = this.#sleeps.get(id)
    if (sleeper === undefined) return
    sleeper.running = undefined
    sleeper.wake()
  }
}
