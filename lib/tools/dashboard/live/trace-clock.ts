// Computes the current trace time in the dashboard's thread, and converts times on the cluster's clock to trace time.

import { type ClockRecord, type TraceRecord, thinClockRecords } from '../../../runtime/trace/index.js'

interface Clocks {
  readonly nowMs: number
  readonly clusterMs: number
}

export class TraceClock {
  readonly #clocks: Clocks
  #changes: ClockRecord[] = []
  #offsetUs: number | undefined

  constructor(clocks: Clocks) {
    this.#clocks = clocks
  }

  /** The cluster time at which the trace started. Advancing the cluster's clock later does not change it. */
  get startedMs(): number {
    const { clusterMs, atUs, scale } = this.#changes[0] ?? this.#present
    return Math.round(clusterMs - (atUs / 1000) * scale)
  }

  /** The time is 0 until `synchronize` has been called. */
  nowUs(): number {
    return this.#offsetUs === undefined ? 0 : Math.max(0, Math.round(this.#clocks.nowMs * 1000 + this.#offsetUs))
  }

  /** Only the first call counts, because real time does not jump. */
  synchronize(nowUs: number): void {
    this.#offsetUs ??= nowUs - this.#clocks.nowMs * 1000
  }

  /**
   * Returns when the cluster's clock showed this time. A time that the clock skipped belongs to the moment of that
   * jump.
   */
  usAt(clusterMs: number): number {
    const index = this.#changes.findLastIndex(change => change.clusterMs <= clusterMs)
    const change = this.#changes[Math.max(0, index)] ?? this.#present
    const nextChangeUs = this.#changes[index + 1]?.atUs ?? this.nowUs()
    const elapsedUs = clusterMs === change.clusterMs ? 0 : ((clusterMs - change.clusterMs) * 1000) / change.scale
    return Math.max(0, Math.min(nextChangeUs, Math.round(change.atUs + elapsedUs)))
  }

  /** Applies the clock records, which must be passed in order. */
  update(records: readonly TraceRecord[]): void {
    for (const record of records) if (record.what === 'clock') this.#changes.push(record)
    this.#changes = thinClockRecords(this.#changes)
  }

  get #present(): ClockRecord {
    return { what: 'clock', atUs: this.nowUs(), clusterMs: this.#clocks.clusterMs, scale: 1 }
  }
}
