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

  /** Until the first clock record arrives, the trace is assumed to start now. */
  constructor(clocks: Clocks) {
    const { nowMs, clusterMs } = clocks
    this.#clocks = clocks
    this.#last = { what: 'clock', atUs: 0, clusterMs, scale: 1 }
    this.#offsetUs = -nowMs * 1000
  }

  /** The cluster time at which the trace started. Advancing the cluster's clock later does not change it. */
  get startedMs(): number {
    const { clusterMs, atUs, scale } = this.#first ?? this.#last
    return Math.round(clusterMs - (atUs / 1000) * scale)
  }

  nowUs(): number {
    return Math.max(0, Math.round(this.#clocks.nowMs * 1000 + this.#offsetUs))
  }

  usAt(clusterMs: number): number {
    const { atUs, clusterMs: recordedMs, scale } = this.#last
    return Math.round(atUs + ((clusterMs - recordedMs) * 1000) / scale)
  }

  /**
   * Applies the clock records, which must be passed in order. The offset from real time is computed only once, because
   * real time does not jump.
   */
  update(records: readonly TraceRecord[]): void {
    const isFirst = this.#last.atUs === 0
    const clocks = records.filter(record => record.what === 'clock')
    this.#first ??= clocks[0]
    this.#last = clocks.at(-1) ?? this.#last
    if (!isFirst || this.#last.atUs === 0) return
    const { nowMs, clusterMs } = this.#clocks
    this.#offsetUs = this.usAt(clusterMs) - nowMs * 1000
  }
}
