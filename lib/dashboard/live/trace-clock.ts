// Computes the current trace time in the dashboard's thread. Clock records map trace time to the cluster's clock, which every thread can
// read.

import type { ClockRecord, TraceRecord } from '../../runtime/trace/index.js'

interface Clocks {
  readonly nowMs: number
  readonly clusterMs: number
}

export class TraceClock {
  readonly #clocks: Clocks
  #first: ClockRecord | undefined
  #last: ClockRecord
  #offsetUs: number

  /** Until a record says better, the trace begins now. */
  constructor(clocks: Clocks) {
    const { nowMs, clusterMs } = clocks
    this.#clocks = clocks
    this.#last = { what: 'clock', atUs: 0, clusterMs, scale: 1 }
    this.#offsetUs = -nowMs * 1000
  }

  /** When the trace began, by the cluster's clock as it was then: who sets it forward later does not move the beginning. */
  get beganMs(): number {
    const { clusterMs, atUs, scale } = this.#first ?? this.#last
    return Math.round(clusterMs - (atUs / 1000) * scale)
  }

  nowUs(): number {
    return Math.max(0, Math.round(this.#clocks.nowMs * 1000 + this.#offsetUs))
  }

  usAt(clusterMs: number): number {
    const { atUs, clusterMs: thenMs, scale } = this.#last
    return Math.round(atUs + ((clusterMs - thenMs) * 1000) / scale)
  }

  /** In the order in which they are told. Real time has no steps: the first record says enough of it. */
  learn(records: readonly TraceRecord[]): void {
    const isFirst = this.#last.atUs === 0
    const clocks = records.filter(record => record.what === 'clock')
    this.#first ??= clocks[0]
    this.#last = clocks.at(-1) ?? this.#last
    if (!isFirst || this.#last.atUs === 0) return
    const { nowMs, clusterMs } = this.#clocks
    this.#offsetUs = this.usAt(clusterMs) - nowMs * 1000
  }
}
