// Defines the port that reads the trace records which the threads of this process keep in memory.

import type { PortKind } from '../../runtime/actor/index.js'
import type { HistoryRecord, TraceRecord } from '../../runtime/trace/index.js'

export const tracePort: PortKind<TraceProtocol> = { name: 'trace' }

export interface HistoryUpdate {
  readonly records: readonly HistoryRecord[]
  /** The number of entries that have been recorded so far, including these. */
  readonly count: number
  /** The current time of the trace. */
  readonly nowUs: number
}

export interface TraceProtocol {
  /**
   * Returns the records since this incarnation's previous call, in time order. The first call starts at the oldest
   * retained record. The most recent moments are held back, because a thread may not have recorded them yet. A thread
   * that stalls for longer has its records delivered late. Records that were overwritten before they were read are
   * reported as a gap.
   */
  next(query: { readonly recordsMax: number }): { readonly records: readonly TraceRecord[]; readonly isMore: boolean }
  /** Returns the entries of the cluster's history since this incarnation's previous call. Nothing is held back. */
  nextHistory(): HistoryUpdate
  /**
   * Returns the entries that the history still has among its first `count`. From before `sinceUs` it returns only the
   * actions and the faults, which may still be active. With a `sinceUs` of Infinity, the cost does not depend on the
   * cluster's age.
   */
  pastHistory(query: { readonly count: number; readonly sinceUs: number }): readonly HistoryRecord[]
  /**
   * Turns the recording of message bodies on or off. It is expensive, so it should only be on while someone is viewing
   * the trace.
   */
  watch(watch: { readonly isWatched: boolean }): void
}
