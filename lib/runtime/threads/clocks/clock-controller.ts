// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import { fineStepMs } from '../../actor/index.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import { Advance, type AdvanceOptions, type AdvanceOutcome, fireDueTimers } from './advance.js'
import type { ClusterClock } from './cluster-clock.js'

/** What will take the cluster clock ahead of real time. */
export interface ClockPlan {
  /** What is left of the advance that is in progress. */
  readonly advanceMs: number
  readonly scale: number
}

export class ClockController {
  /** Is called before the clock advances or changes its speed. If it throws, the clock does not change. */
  beforeChange: (plan: ClockPlan) => void = () => undefined
  readonly #clock: ClusterClock
  readonly #registry: ThreadRegistry
  readonly #onChange: () => void
  #pendingChanges: Promise<unknown> = Promise.resolve()
  #holds = 0
  #running: { readonly advance: Advance; readonly byMs: number } | undefined

  /** `onChange` is called as soon as the clock's time or speed has changed. */
  constructor(clock: ClusterClock, registry: ThreadRegistry, onChange: () => void) {
    this.#clock = clock
    this.#registry = registry
    this.#onChange = onChange
  }

  get plan(): ClockPlan {
    const advanceMs = this.#running === undefined ? 0 : this.#running.byMs - this.#running.advance.movedMs
    return { advanceMs, scale: this.#clock.scale }
  }

  setScale(scale: number): Promise<void> {
    return this.#applyChange(() => {
      this.beforeChange({ advanceMs: 0, scale })
      this.#clock.set(this.#clock.nowMs(), scale)
    })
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
    return this.#enqueue(() => this.#run(new Advance(host, { stepMs, keepsTimeouts, progress }), byMs))
  }

  async #run(advance: Advance, byMs: number): Promise<AdvanceOutcome> {
    this.beforeChange({ advanceMs: byMs, scale: this.#clock.scale })
    this.#running = { advance, byMs }
    try {
      return await advance.run(byMs)
    } finally {
      this.#running = undefined
    }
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
