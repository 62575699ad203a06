// Loads a running cluster's past in the background while the dashboard already shows the present.
//
// A story needs its records in order, so live records are buffered here until the past is complete. The result then replaces what is shown.

import type { TraceRecord } from '../../runtime/trace/index.js'
import { Chronicle } from '../cluster-history/index.js'
import { Story } from '../views/index.js'

/** If more live records than this are buffered, the browser is too slow and the backfill is cancelled. */
const waitingMax = 500_000

export class Backfill {
  readonly #chronicle = new Chronicle()
  readonly #story = new Story(this.#chronicle)
  readonly #waiting: (readonly TraceRecord[])[] = []
  readonly #ending = new AbortController()
  readonly signal = this.#ending.signal
  #count = 0

  addPast(records: readonly TraceRecord[]): void {
    this.#chronicle.add(records)
    this.#story.add(records)
  }

  addLive(records: readonly TraceRecord[]): void {
    this.#waiting.push(records)
    this.#count += records.length
    if (this.#count > waitingMax) this.cancel()
  }

  finish(): Story {
    for (const records of this.#waiting.splice(0)) this.addPast(records)
    return this.#story
  }

  cancel(): void {
    this.#ending.abort()
  }
}
