// Decides when the final reads of a set have agreed for long enough.
//
// One of them must return a marker, which excludes stale replicas and errors that a command hides. They must agree for
// the `settle` time even if they are correct, because an old primary can be demoted some time after healing.

import { isSetRead, isSuccessful, type Operation, type SetRead } from './history.js'

/**
 * A Service may send each read to another replica. Few reads are enough only if they are so slow that they last this
 * long.
 */
const [readsMin, slowReadsMin, slowSpanMs] = [10, 3, 10_000]
/** After one disagreement, another one is likely, so it takes this many times as much. */
const changedFactor = 3

export class ReadAgreement {
  /** The latest successful reads that agree on everything but markers and duplicates. */
  reads: SetRead[] = []
  hasChanged = false
  readonly #settleMs: number
  #firstMarker = Number.POSITIVE_INFINITY
  #values: Int32Array = new Int32Array()
  #other = ''

  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  get isSettled(): boolean {
    const [{ reads }, factor] = [this, this.hasChanged ? changedFactor : 1]
    const spanMs = (reads.at(-1)?.returnedMs ?? 0) - (reads[0]?.returnedMs ?? 0)
    const areEnough =
      reads.length >= factor * readsMin || (reads.length >= slowReadsMin && spanMs >= factor * slowSpanMs)
    return areEnough && spanMs >= this.#settleMs && reads.some(read => this.isMarked(read))
  }

  isMarked({ found }: Operation): boolean {
    return (found?.written.at(-1) ?? 0) >= this.#firstMarker
  }

  /** Takes the operations after healing in their order. */
  add(operation: Operation): void {
    if (operation.kind === 'write') this.#firstMarker = Math.min(this.#firstMarker, Number(operation.value))
    if (!isSetRead(operation) || !isSuccessful(operation)) return
    const values = operation.found.written.filter(
      (value, index, all) => value < this.#firstMarker && value !== all[index - 1]
    )
    const other = operation.found.other.toSorted().join()
    if (
      other !== this.#other ||
      values.length !== this.#values.length ||
      values.some((value, index) => value !== this.#values[index])
    ) {
      this.hasChanged ||= this.reads.length > 0
      this.reads = []
    }
    this.#values = values
    this.#other = other
    this.reads.push(operation)
  }
}
