// Naps: sleeps of scripts, on the dispatcher's timers: when the cluster's clock is advanced, sleepers wake with everybody else.

import { type Context, type Flow, type Running, sleep } from '../../../runtime/actor/index.js'

export class Sleeps {
  readonly #naps = new Map<number, { readonly wake: () => void; running: Running | undefined }>()
  readonly #tell: (nap: { readonly id: number; readonly delayMs: number }) => void
  #idLast = 0
  #over = false

  /** `tell`: has `begin` called in a turn. */
  constructor(tell: (nap: { readonly id: number; readonly delayMs: number }) => void) {
    this.#tell = tell
  }

  nap(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#over || signal?.aborted === true) return Promise.resolve()
    return new Promise(resolve => {
      const id = ++this.#idLast
      const wake = (): void => {
        signal?.removeEventListener('abort', wake)
        this.#naps.get(id)?.running?.cancel()
        this.#naps.delete(id)
        resolve()
      }
      this.#naps.set(id, { wake, running: undefined })
      signal?.addEventListener('abort', wake)
      this.#tell({ id, delayMs })
    })
  }

  begin(ctx: Pick<Context<never>, 'run'>, id: number, delayMs: number): void {
    const nap = this.#naps.get(id)
    if (nap !== undefined) nap.running = ctx.run(this.#sleeping(id, delayMs))
  }

  /** Everybody wakes. */
  end(): void {
    this.#over = true
    for (const { wake } of this.#naps.values()) wake()
  }

  *#sleeping(id: number, delayMs: number): Flow<void> {
    yield* sleep('cluster', delayMs)
    const nap = this.#naps.get(id)
    if (nap === undefined) return
    nap.running = undefined
    nap.wake()
  }
}
