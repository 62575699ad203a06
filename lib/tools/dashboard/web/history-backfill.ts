// Loads a running cluster's past in the background while the dashboard already shows the present.
//
// The recorded causes must stay in order, so live records are buffered here until the past is complete. The result then
// replaces what is shown.

import { ClusterHistory } from '../../../observability/history/cluster/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'

/** If more live records than this are buffered, the browser is too slow and the backfill is cancelled. */
const bufferedRecordsMax = 500_000

export class Backfill {
  readonly #history = new ClusterHistory()
  readonly #buffered: (readonly TraceRecord[])[] = []
  readonly #abortController = new AbortController()
  readonly signal = this.#abortController.signal
  #count = 0

  addPast(records: readonly TraceRecord[]): void {
    this.#history.add(records)
  }

  addLive(records: readonly TraceRecord[]): void {
    this.#buffered.push(records)
    this.#count += records.length
    if (this.#count > bufferedRecordsMax) this.cancel()
  }

  finish(): ClusterHistory {
    for (const records of this.#buffered.splice(0)) this.addPast(records)
    return this.#history
  }

  cancel(): void {
    this.#abortController.abort()
  }
}
