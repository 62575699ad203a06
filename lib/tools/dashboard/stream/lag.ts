// Measures how far a stream's reader is behind the cluster, whether the server, the connection or the reader is slow.
//
// The two clocks need not agree, because their offset is estimated from the mark that arrived fastest.

import type { MarkTimes } from './stream-reader.js'

/** The dashboard shows a warning if it lags by more than this. */
export const lagMsMax = 3_000

export class LagTracker {
  /**
   * The trace time up to which the reader has received all state changes. It is undefined until a snapshot is complete.
   */
  untilUs: number | undefined
  #originMs = Number.POSITIVE_INFINITY // When the trace began, on the reader's clock.

  /** Call this after the records before the mark have been processed. */
  handleMark({ sentUs, untilUs, isAnew }: MarkTimes & { readonly isAnew: boolean }, nowMs: number): void {
    if (isAnew) this.untilUs = undefined
    if (isAnew) this.#originMs = Number.POSITIVE_INFINITY
    if (sentUs !== undefined) this.#originMs = Math.min(this.#originMs, nowMs - sentUs / 1000)
    this.untilUs = untilUs ?? this.untilUs
  }

  msAt(nowMs: number): number | undefined {
    return this.untilUs === undefined ? undefined : Math.max(0, nowMs - this.#originMs - this.untilUs / 1000)
  }
}
