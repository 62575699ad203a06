// Defines the port that reads the trace records which the threads of this process keep in memory.

import type { PortKind } from '../../runtime/actor/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'

export const tracePort: PortKind<TraceProtocol> = { name: 'trace' }

export interface TraceProtocol {
  /**
   * Returns the records since this incarnation's previous call, in time order. The first call starts at the oldest
   * retained record. The most recent moments are held back, because a thread may not have recorded them yet. A thread
   * that stalls for longer has its records delivered late. Records that were overwritten before they were read are
   * reported as a gap.
   */
  next(query: { readonly recordsMax: number }): { readonly records: readonly TraceRecord[]; readonly isMore: boolean }
  /** Turns the recording of message bodies on or off. It is expensive, so it should only be on while someone is viewing the trace. */
  watch(watch: { readonly isWatched: boolean }): void
}
