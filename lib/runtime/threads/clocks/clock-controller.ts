// Changes the cluster clock. Changes are serialized, so that all threads have seen one before the next is made.

import type { ThreadHandle } from '../main/thread-handle.js'
import type { ThreadRegistry } from '../main/thread-registry.js'
import type { ClusterClock } from './cluster-clock.js'
import { fireDueTimers, stepAndWaitUntilIdle } from './wait-until-idle.js'

const stepMsDefault = 1000

export class ClockController {
  readonly #clock: ClusterClock
  readonly #registry: ThreadRegistry
  readonly #onChange: () => void
  #pendingChanges: Promise<unknown> = Promise.resolve()

  /** `onChange` is called as soon as the clock's time or speed has changed. */
  constructor(clock: ClusterClock, registry: ThreadRegistry, onChange: () => void) {
    this.#clock = clock
    this.#registry = registry
    this.#onChange = onChange
  }

  setScale(scale: number): Promise<void> {
    return this.#applyChange(() => this.#clock.set(this.#clock.nowMs(), scale))
  }

  /**
   * Advances the clock in small steps, so that a timer and its consequences finish before the timers of the next step
   * fire.
   */
  async advance(byMs: number, stepMs = stepMsDefault): Promise<void> {
    if (!(byMs >= 0)) throw new RangeError(`cluster time never runs backwards: it cannot be advanced by ${byMs} ms`)
    for (let remainingMs = byMs; remainingMs > 0; remainingMs -= stepMs) {
      const move = (): void => this.#clock.set(this.#clock.nowMs() + Math.min(remainingMs, stepMs), this.#clock.scale)
      await stepAndWaitUntilIdle(this.#registry, () =>
        this.#applyChange(move, () => this.#observeThreads(remainingMs <= stepMs))
      )
    }
    for (const { stepStatus } of this.#registry.threads) stepStatus.isObserved = false
  }

  /** Moves the clock backwards. Pending timers keep their durations. */
  async setBack(byMs: number): Promise<void> {
    await this.#applyChange(() => this.#clock.setBack(byMs))
    // Notify again, because this thread's clock only reflects the change once the threads have applied it.
    this.#onChange()
  }

  /**
   * Asks all threads to publish their status, and returns those that this step must wake. The last step wakes all,
   * because each has to work out again when its next timer is due in real time.
   */
  #observeThreads(isLastStep: boolean): readonly ThreadHandle[] {
    const { threads } = this.#registry
    const nowMs = this.#clock.nowMs()
    const toWake = isLastStep ? threads : threads.filter(({ stepStatus }) => stepStatus.mayBeDue(nowMs))
    for (const { stepStatus } of threads) stepStatus.isObserved = true
    return toWake
  }

  #applyChange(change: () => void, threadsToWake = () => this.#registry.threads): Promise<void> {
    const moved = this.#pendingChanges.then(() => {
      change()
      this.#onChange()
      return fireDueTimers(threadsToWake())
    })
    this.#pendingChanges = moved.catch(() => undefined)
    return moved
  }
}
