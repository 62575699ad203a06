// Dates the store's revisions by their recorded writes, so that a later revision never has an earlier time.
//
// An API server records a write after it was committed, and two servers may do that out of order. A revision was also
// committed before any later one was recorded, so its time is the earliest of those records.

import { binarySearch } from '../../../runtime/std/index.js'
import type { HistoryRecord } from '../../../runtime/trace/index.js'

/** This is more than the history of a running cluster holds. */
const revisionsMax = 200_000
const evictionFraction = 0.25

export class RevisionTimes {
  readonly #revisions: number[] = []
  readonly #timesUs: number[] = []

  add(records: readonly HistoryRecord[]): void {
    for (const { atUs, entry } of records) {
      if (entry.type === 'write') this.#insert(entry.revision, atUs)
      if (entry.type === 'restore') this.#forgetAfter(entry.backupRevision)
    }
    if (this.#revisions.length <= revisionsMax) return
    const count = this.#revisions.length - revisionsMax * (1 - evictionFraction)
    this.#revisions.splice(0, count)
    this.#timesUs.splice(0, count)
  }

  /** If the write was not recorded, the result is the estimate, moved between the recorded writes around it. */
  usOf(revision: number, estimateUs: () => number): number {
    const index = this.#indexOf(revision)
    const nextUs = this.#timesUs[index] ?? Number.POSITIVE_INFINITY
    if (this.#revisions[index] === revision) return nextUs
    const previousUs = this.#timesUs[index - 1] ?? 0
    return Math.min(nextUs, Math.max(previousUs, estimateUs()))
  }

  #indexOf(revision: number): number {
    return binarySearch(this.#revisions.length, index => (this.#revisions[index] as number) >= revision)
  }

  #forgetAfter(revision: number): void {
    const count = this.#indexOf(revision + 1)
    this.#revisions.length = count
    this.#timesUs.length = count
  }

  #insert(revision: number, recordedUs: number): void {
    const index = this.#indexOf(revision)
    const atUs = Math.min(recordedUs, this.#timesUs[index] ?? recordedUs)
    this.#revisions.splice(index, 0, revision)
    this.#timesUs.splice(index, 0, atUs)
    for (let earlier = index - 1; (this.#timesUs[earlier] ?? 0) > atUs; earlier--) this.#timesUs[earlier] = atUs
  }
}
