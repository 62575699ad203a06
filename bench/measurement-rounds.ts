// Runs measurements in rounds. Each round measures both kabuki and its peer (the system it is compared with), so that
// both run under the same machine load.

/** A task to time. Its `run` function returns the rate or the duration of one round. */
export interface TimedTask {
  readonly name: string
  readonly unit: 'per s' | 'µs' | 'ms'
  readonly run: () => Promise<number>
}

/** A task, and the baseline task that it is compared with in the same round. */
export interface Comparison {
  readonly ours: TimedTask
  readonly peer?: TimedTask
  /**
   * The performance target. `least` is the minimum value, `leastRatio` is the minimum ratio to the peer's value, and
   * `overPeer` is the maximum excess over the peer's value.
   */
  readonly target?: { readonly least?: number; readonly leastRatio?: number; readonly overPeer?: number }
}

export interface BenchmarkResult {
  readonly name: string
  readonly unit: string
  readonly ours: number
  readonly peer: number | undefined
  readonly ratio: number | undefined
  readonly target: string
  readonly reached: boolean | undefined
  readonly also?: Readonly<Record<string, number>>
}

export const quantile = (values: readonly number[], q: number): number => {
  const sorted = values.toSorted((x, y) => x - y)
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? Number.NaN
}

export const median = (values: readonly number[]): number => quantile(values, 0.5)

export type Pair<T> = readonly [ours: T, theirs: T]

/** Runs `action` on both sides, and alternates which side goes first from turn to turn. */
export async function runAlternating<T, R>(
  [ours, theirs]: Pair<T>,
  turn: number,
  action: (side: T) => Promise<R>
): Promise<Pair<R>> {
  if (turn % 2 === 0) return [await action(ours), await action(theirs)]
  const first = await action(theirs)
  return [await action(ours), first]
}

/** Runs all comparisons `rounds` times, after one warm-up round. Each ratio is the median over the rounds. */
export async function measureComparisons(
  comparisons: readonly Comparison[],
  rounds: number
): Promise<BenchmarkResult[]> {
  const ours = comparisons.map((): number[] => [])
  const peers = comparisons.map((): number[] => [])
  for (let round = 0; round <= rounds; round++) {
    for (const [i, comparison] of comparisons.entries()) {
      const peer = await comparison.peer?.run()
      const measured = await comparison.ours.run()
      if (round === 0) continue
      ours[i]?.push(measured)
      if (peer !== undefined) peers[i]?.push(peer)
    }
  }
  return comparisons.map((comparison, i) => summarize(comparison, ours[i] ?? [], peers[i] ?? []))
}

function summarize(
  { ours: { name, unit }, target }: Comparison,
  ours: readonly number[],
  peers: readonly number[]
): BenchmarkResult {
  const measured = median(ours)
  const peer = peers.length === 0 ? undefined : median(peers)
  const ratio = peers.length === 0 ? undefined : median(ours.map((value, i) => value / (peers[i] as number)))
  const excess = median(ours.map((value, i) => value - (peers[i] ?? Number.NaN)))
  const checks = [
    target?.least === undefined ? undefined : { text: `>= ${target.least}`, reached: measured >= target.least },
    target?.leastRatio === undefined
      ? undefined
      : { text: `>= ${target.leastRatio}x`, reached: (ratio ?? 0) >= target.leastRatio },
    target?.overPeer === undefined
      ? undefined
      : { text: `<= peer + ${target.overPeer}`, reached: excess <= target.overPeer }
  ].filter(check => check !== undefined)
  const reached = checks.length === 0 ? undefined : checks.every(check => check.reached)
  return { name, unit, ours: measured, peer, ratio, target: checks.map(check => check.text).join(', '), reached }
}
