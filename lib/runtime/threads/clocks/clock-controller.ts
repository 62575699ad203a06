// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import type { AdvancePlan } from '../../actor/index.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import { type AdvanceOptions, type AdvanceOutcome, advance, jumpTimeOfDay } from './advance.js'
import { ClockStepper, fireDueTimers } from './clock-stepper.js'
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
  readonly #onChange: (isAdvancing: boolean) => void
  #pendingChanges: Promise<unknown> = Promise.resolve()
  #holds = 0
  #running: { readonly stepper: ClockStepper; readonly byMs: number } | undefined

  /** `onChange` is called as soon as the clock's time or speed has changed, and when an advance begins or ends. */
  constructor(clock: ClusterClock, registry: ThreadRegistry, onChange: (isAdvancing: boolean) => void) {
    this.#clock = clock
    this.#registry = registry
    this.#onChange = onChange
  }

  get plan(): ClockPlan {
    const advanceMs = this.#running === undefined ? 0 : this.#running.byMs - this.#running.stepper.movedMs
    return { advanceMs, scale: this.#clock.scale }
  }

  setScale(scale: number): Promise<void> {
    return this.#applyChange(() => {
      this.beforeChange({ advanceMs: 0, scale })
      this.#clock.set(this.#clock.nowMs(), scale)
    })
  }

  advance(plan: AdvancePlan, options: AdvanceOptions): Promise<AdvanceOutcome> {
    return this.#enqueue(() => {
      const byMs = Math.min(plan.untilMs, options.untilMs ?? plan.untilMs) - this.#clock.nowMs()
      return this.#move(Math.max(0, byMs), stepper => advance(stepper, this.#clock, plan, options))
    })
  }

  jumpTimeOfDay(byMs: number, stepMs: number): Promise<void> {
    return this.#enqueue(() => this.#move(byMs, stepper => jumpTimeOfDay(stepper, byMs, stepMs)))
  }

  async #move<V>(byMs: number, takeSteps: (stepper: ClockStepper) => Promise<V>): Promise<V> {
    this.beforeChange({ advanceMs: byMs, scale: this.#clock.scale })
    const stepper = new ClockStepper({
      clock: this.#clock,
      registry: this.#registry,
      isChanging: () => this.#holds > 0,
      onChange: this.#onChange
    })
    this.#running = { stepper, byMs }
    try {
      stepper.begin()
      return await takeSteps(stepper)
    } finally {
      stepper.end()
      this.#running = undefined
      await stepper.finish()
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
    this.#onChange(false)
  }

  #applyChange(change: () => void): Promise<void> {
    return this.#enqueue(() => {
      change()
      this.#onChange(false)
      return fireDueTimers(this.#registry.threads)
    })
  }

  #enqueue<V>(change: () => Promise<V>): Promise<V> {
    const changed = this.#pendingChanges.then(change)
    this.#pendingChanges = changed.catch(() => undefined)
    return changed
  }
}
