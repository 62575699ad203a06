// Finds all ranges that contain a given key. Single keys are looked up in a map. Wider ranges are in an interval tree,
// where a lookup takes log n steps plus one per match, however much the ranges overlap.
//
// The tree is an array sorted by range start, and each node records the greatest end in its subtree. Instead of being
// rebalanced, it is rebuilt once the additions or removals exceed `pendingMax` plus an eighth of its size. Until then,
// new ranges are scanned linearly.

import { type KeyRange, unbounded } from './key.js'

const pendingMax = 16
const afterAllKeys = '\uffff' // Greater than any binary string.

export class RangeIndex<R extends KeyRange> {
  readonly #exact = new Map<string, Set<R>>()
  readonly #pendingAdds = new Set<R>()
  readonly #pendingRemovals = new Set<R>()
  #sorted: R[] = []
  #maxEnds: string[] = []

  add(range: R): void {
    if (isSingleKey(range)) {
      this.#exact.getOrInsertComputed(range.key, () => new Set()).add(range)
      return
    }
    if (this.#pendingRemovals.delete(range)) return
    this.#pendingAdds.add(range)
    if (this.#pendingAdds.size > this.#pendingMax()) this.#rebuild()
  }

  remove(range: R): void {
    if (isSingleKey(range)) {
      const found = this.#exact.get(range.key)
      found?.delete(range)
      if (found?.size === 0) this.#exact.delete(range.key)
      return
    }
    if (this.#pendingAdds.delete(range)) return
    this.#pendingRemovals.add(range)
    if (this.#pendingRemovals.size > this.#pendingMax()) this.#rebuild()
  }

  find(key: string): R[] {
    const found: R[] = []
    const exact = this.#exact.get(key)
    if (exact !== undefined) found.push(...exact)
    for (const range of this.#pendingAdds) if (range.key <= key && key < endOf(range)) found.push(range)
    if (this.#sorted.length > 0) this.#search(key, 0, this.#sorted.length, found)
    return found
  }

  #search(key: string, low: number, high: number, found: R[]): void {
    if (low >= high) return
    const middle = (low + high) >>> 1
    if ((this.#maxEnds[middle] as string) <= key) return
    this.#search(key, low, middle, found)
    const range = this.#sorted[middle] as R
    if (range.key > key) return
    if (key < endOf(range) && !this.#pendingRemovals.has(range)) found.push(range)
    this.#search(key, middle + 1, high, found)
  }

  #pendingMax(): number {
    return pendingMax + (this.#sorted.length >>> 3)
  }

  #rebuild(): void {
    this.#sorted = [...this.#sorted.filter(range => !this.#pendingRemovals.has(range)), ...this.#pendingAdds].sort(
      (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0)
    )
    this.#pendingRemovals.clear()
    this.#pendingAdds.clear()
    this.#maxEnds = new Array<string>(this.#sorted.length).fill('')
    this.#fillMaxEnds(0, this.#sorted.length)
  }

  #fillMaxEnds(low: number, high: number): string {
    if (low >= high) return ''
    const middle = (low + high) >>> 1
    let max = endOf(this.#sorted[middle] as R)
    for (const other of [this.#fillMaxEnds(low, middle), this.#fillMaxEnds(middle + 1, high)])
      if (other > max) max = other
    this.#maxEnds[middle] = max
    return max
  }
}

const isSingleKey = ({ end }: KeyRange): boolean => end === undefined || end === ''
const endOf = ({ end }: KeyRange): string => (end === unbounded ? afterAllKeys : (end ?? ''))
