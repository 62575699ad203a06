// Decides when the final reads have emptied a queue. A marker does not show the end, because a stack returns it first.

import { isAcknowledgedWrite, isSetRead, type Operation } from './history.js'

const emptyReadsMin = 3

export class QueueDrain {
  /** The failure of a read that may have consumed values. */
  interruption = ''
  isEmpty = false
  isMarked = false
  readonly #settleMs: number
  readonly #emptyFailure: string
  readonly #consumed = new Set<number>()
  readonly #missing = new Set<number>()
  #firstMarker = Number.POSITIVE_INFINITY
  #hasFailedAsEmpty = false
  /** When the queue was found empty since it last returned an older value. */
  #emptyTimes: number[] = []

  /** `emptyFailure` says how a read of the empty queue fails, if it does. */
  constructor(settleMs: number, emptyFailure: string) {
    this.#settleMs = settleMs
    this.#emptyFailure = emptyFailure
  }

  get isSettled(): boolean {
    const times = this.#emptyTimes
    return times.length >= emptyReadsMin && (times.at(-1) as number) - (times[0] as number) >= this.#settleMs
  }

  /** Takes all operations in their order. */
  add(operation: Operation): void {
    if (isAcknowledgedWrite(operation)) this.#missing.add(Number(operation.value))
    for (const value of operation.found?.written ?? []) this.#missing.delete(value)
    if (!operation.isFinal) return
    if (!isSetRead(operation)) {
      this.#firstMarker = Math.min(this.#firstMarker, Number(operation.value))
      this.isMarked = false
      return
    }
    const { failure, found, returnedMs, outcome } = operation
    // A read that certainly failed consumed nothing, and does not show that the queue is empty.
    if (outcome === 'fail') this.isMarked = false
    const fresh = found.written.filter(value => !this.#consumed.has(value) && this.#consumed.add(value))
    if (this.isMarked && found.written.length === 0 && failure === this.#emptyFailure) this.#hasFailedAsEmpty = true
    else if (outcome === 'info') this.interruption ||= failure
    if (fresh.some(value => value < this.#firstMarker)) {
      if (this.#hasFailedAsEmpty) this.interruption ||= this.#emptyFailure
      this.#emptyTimes = []
    }
    this.isMarked ||= failure === '' && fresh.some(value => value >= this.#firstMarker)
    // Some consumers wait long at an empty queue, so it is read again only if a value is missing.
    this.isEmpty = fresh.length === 0 || (this.isMarked && this.#missing.size === 0)
    if (this.isMarked && this.isEmpty) this.#emptyTimes.push(returnedMs)
  }
}
