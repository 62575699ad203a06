// Compares the reads of a set with its writes. The values of a run are consecutive numbers, so they index arrays.

import { isAcknowledgedWrite, type Operation, type SetRead } from '../history.js'

export class ValueTable {
  /** All writes except for markers. */
  readonly writes: readonly Operation[]
  readonly #base: number
  /** When each value was acknowledged. It is infinite for other writes, and NaN for a value that was never sent. */
  readonly #acknowledgedMs: Float64Array

  constructor(history: readonly Operation[]) {
    const all = history.filter(({ kind }) => kind === 'write')
    this.writes = all.filter(({ isFinal }) => !isFinal)
    this.#base = all.reduce((least, { value }) => Math.min(least, Number(value)), Number.POSITIVE_INFINITY)
    this.#acknowledgedMs = new Float64Array(
      all.reduce((size, write) => Math.max(size, this.#indexOf(write) + 1), 0)
    ).fill(Number.NaN)
    for (const write of all)
      this.#acknowledgedMs[this.#indexOf(write)] = isAcknowledgedWrite(write)
        ? write.returnedMs
        : Number.POSITIVE_INFINITY
  }

  /** Returns the writes whose count passes the test. */
  select(counts: Uint32Array, test: (count: number, write: Operation) => boolean): Operation[] {
    return this.writes.filter(write => test(counts[this.#indexOf(write)] as number, write))
  }

  /** Counts how often the reads returned each value, or only how often they repeated it. */
  countReturned(reads: readonly SetRead[], onlyRepeats = false): Uint32Array {
    const counts = new Uint32Array(this.#acknowledgedMs.length)
    for (const {
      found: { written }
    } of reads)
      for (let position = 0; position < written.length; position++)
        if (!onlyRepeats || written[position] === written[position - 1])
          (counts[(written[position] as number) - this.#base] as number)++
    return counts
  }

  /** Counts the reads that began after each value was acknowledged, and lack it. */
  countMissed(reads: readonly SetRead[]): Uint32Array {
    const [counts, times] = [new Uint32Array(this.#acknowledgedMs.length), this.#acknowledgedMs]
    for (const {
      found: { written },
      invokedMs
    } of reads)
      for (let index = 0, position = 0; index < times.length; index++) {
        while (position < written.length - 1 && (written[position] as number) < this.#base + index) position++
        if ((times[index] as number) < invokedMs && written[position] !== this.#base + index)
          (counts[index] as number)++
      }
    return counts
  }

  /** Counts how often each value appeared or disappeared from one read to the next. */
  countChanges(reads: readonly SetRead[]): Uint32Array {
    const counts = new Uint32Array(this.#acknowledgedMs.length)
    let previous = this.countReturned(reads.slice(0, 1))
    for (const read of reads) {
      const current = this.countReturned([read])
      for (let index = 0; index < counts.length; index++)
        if ((current[index] === 0) !== (previous[index] === 0)) (counts[index] as number)++
      previous = current
    }
    return counts
  }

  neverWrittenIn(reads: readonly SetRead[]): string[] {
    const values = new Set(reads.flatMap(({ found }) => found.other))
    for (const { found } of reads)
      for (const value of found.written)
        if (Number.isNaN(this.#acknowledgedMs[value - this.#base] ?? Number.NaN)) values.add(String(value))
    return [...values]
  }

  #indexOf({ value }: Operation): number {
    return Number(value) - this.#base
  }
}
