// Searches sorted lists.

/**
 * Returns the smallest index for which the predicate is true, or `length` if there is none, like Go's `sort.Search`.
 * The predicate must also be true for all later indexes.
 */
export function binarySearch(length: number, predicate: (index: number) => boolean): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (predicate(middle)) high = middle
    else low = middle + 1
  }
  return low
}
