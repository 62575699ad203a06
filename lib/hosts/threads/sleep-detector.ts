// Moves the cluster's clock forward after the machine has slept.
//
// The cluster's clock follows the monotonic clock, which Linux stops during a suspend. The missed time is added in one
// jump, which the node lifecycle controller does not count as missed heartbeats, so no pod is evicted.

import type { ClusterRuntime } from './cluster-runtime.js'

const checkEveryMs = 1_000
const sleepMsMin = 2_000

export class SleepDetector {
  readonly #runtime: ClusterRuntime
  readonly #timer = setInterval(() => this.#catchUp(), checkEveryMs).unref()
  /**
   * The wall time at which `performance.now()` was 0, as far as the cluster's clock has caught up. It never decreases.
   */
  #originMs = Date.now() - performance.now()

  constructor(runtime: ClusterRuntime) {
    this.#runtime = runtime
  }

  /**
   * How far the cluster's clock has been moved on purpose. A sleep does not change this, even before it is detected.
   */
  get clockOffsetMs(): number {
    return this.#runtime.clock.nowMs() - performance.now() - this.#originMs
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #catchUp(): void {
    const sleptMs = Date.now() - performance.now() - this.#originMs
    if (sleptMs < sleepMsMin) return
    const { clock } = this.#runtime
    this.#originMs += sleptMs
    clock.set(clock.nowMs() + sleptMs, clock.scale)
    void this.#runtime.setClockScale(clock.scale) // This makes every thread fire the timers that are now due.
  }
}
