// A cue says when something should happen: at a given time, or at the first message or event that contains all of the
// given words. A cue made of words still works when the run's timing shifts. A cue made of a time is faster to reach.

import { matchesSearchTerms, parseSearchTerms, type TraceRecord } from '../../../runtime/trace/index.js'

export type Cue = { readonly atUs: number } | { readonly words: string }

export class CueMatcher {
  readonly words: string
  /** The time at which to stop waiting for a match. */
  readonly deadlineUs: number
  /** The time of the first matching record, or undefined if none has matched yet. */
  matchedUs: number | undefined
  readonly #words: readonly string[]

  constructor(words: string, untilUs: number) {
    this.words = words
    this.deadlineUs = untilUs
    this.#words = parseSearchTerms(words)
  }

  handleRecord(record: TraceRecord): void {
    if (this.matchedUs !== undefined || (record.what !== 'message' && record.what !== 'note')) return
    if (matchesSearchTerms(record, this.#words)) this.matchedUs = record.atUs
  }
}
