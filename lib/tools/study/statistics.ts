// Computes quantiles of values of which some are missing.
//
// A missing value stands for a run that timed out, so it ranks above all others. A quantile among them is unknown.

export type Value = number | null

/** Interpolates between the two nearest ranks, as R and NumPy do by default. */
export function exactQuantileOf(values: readonly Value[], share: number): Value {
  const sorted = values.filter(value => value !== null).sort((a, b) => a - b)
  const rank = (values.length - 1) * share
  const [low, high] = [sorted[Math.floor(rank)], sorted[Math.ceil(rank)]]
  if (low === undefined || high === undefined) return null
  return low + (high - low) * (rank - Math.floor(rank))
}

/** Rounds to two decimal places. */
export function quantileOf(values: readonly Value[], share: number): Value {
  const quantile = exactQuantileOf(values, share)
  return quantile === null ? null : Math.round(quantile * 100) / 100
}

/** Counts the values in equal parts of a range. */
export function histogramOf(
  values: readonly Value[],
  [min, max]: readonly [number, number],
  binCount: number
): number[] {
  const counts = Array.from({ length: binCount }, () => 0)
  for (const value of values) {
    if (value === null) continue
    const bin = max === min ? 0 : Math.min(binCount - 1, Math.floor(((value - min) / (max - min)) * binCount))
    counts[bin] = (counts[bin] ?? 0) + 1
  }
  return counts
}
