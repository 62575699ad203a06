// trace: a port that reads what the threads of this host remember of what happened in them.

import type { PortKind } from '../../runtime/actor/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'

export const tracePort: PortKind<TraceProtocol> = { name: 'trace' }

export interface TraceProtocol {
  /**
   * What happened since this life last asked, in the order of time; at first, everything that is still remembered. Of the last moments
   * nothing yet: a thread may still have to tell of them. One that was held up for longer tells late. What was overwritten before anybody
   * asked is told as a gap.
   */
  next(query: { readonly recordsMax: number }): { readonly records: readonly TraceRecord[]; readonly isMore: boolean }
  /** Whether messages are kept with what they say, which costs more: while somebody looks. */
  watch(watch: { readonly isWatched: boolean }): void
}
