// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import { fineStepMs } from '../../actor/index.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import { Advance, type AdvanceOptions, type AdvanceOutcome, fireDueTimers } from './advance.js'
import type { ClusterClock } from './cluster-clock.js'

export class ClockController {
  readonly #clock: ClusterClock
  readonly #registry: ThreadRegistry
  readonly #onChange: () => void
  #pendingChanges: Promise<unknown> = Promise.resolve()
  #holds = 0

  /** `onChange` is called as soon as the clock's time or speed has changed. */
  constructor(clock: ClusterClock, registry: ThreadRegistry, onChange: () => void) {
    this.#clock = clock
    this.#registry = registry
    this.#onChange = onChange
  }

  setScale(scale: number): Promise<void> {
    return this.#applyChange(() => this.#clock.set(this.#clock.nowMs(), scale))
  }

  async advance(byMs: number, options: Partial<AdvanceOptions>): Promise<AdvanceOutcome> {
    const { stepMs = fineStepMs, keepsTimeouts = false, progress } = options
    if (!(byMs >= 0)) throw new RangeError(`cluster time never runs backwards: it cannot be advanced by ${byMs} ms`)
    const host = {
      clock: this.#clock,
      registry: this.#registry,
      isChanging: () => this.#holds > 0,
      onMoved: this.#onChange
    }
    if (byMs === 0) return { stalls: [], progress }
    return this.#enqueue(() => new Advance(host, { stepMs, keepsTimeouts, progress }).run(byMs))
  }

  /** Makes an advance wait until `work` has finished. */
  async holdDuring<V>(work: Promise<V>): Promise<V> {
    this.#holds++
    try {
      return await work
    } finally {
      this.#holds--
    }
  }

  /** Moves the clock backwards. Pending timers keep their durations. */
  async setBack(byMs: number): Promise<void> {
    await this.#applyChange(() => this.#clock.setBack(byMs))
    // Notify again, because this thread's clock only reflects the change once the threads have applied it.
    this.#onChange()
  }

  #applyChange(change: () => void): Promise<void> {
    return this.#enqueue(() => {
      change()
      this.#onChange()
      return fireDueTimers(this.#registry.threads)
    })
  }

  #enqueue<V>(change: () => Promise<V>): Promise<V> {
    const changed = this.#pendingChanges.then(change)
    this.#pendingChanges = changed.catch(() => undefined)
    return changed
  }
}
