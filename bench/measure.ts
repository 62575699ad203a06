// Runs measurements in rounds. Each round measures both kabuki and its peer (the system it is compared with), so that
// both run under the same machine load.

/** A task to time. Its `run` function returns the rate or the duration of one round. */
export interface Probe {
  readonly name: string
  readonly unit: 'per s' | 'µs' | 'ms'
  readonly run: () => Promise<number>
}

/** A task, and the baseline task that it is compared with in the same round. */
export interface Comparison {
  readonly ours: Probe
  readonly peer?: Probe
  /**
   * The performance target. `least` is the minimum value, `leastRatio` is the minimum ratio to the peer's value, and
   * `overPeer` is the maximum excess over the peer's value.
   */
  readonly target?: { readonly least?: number; readonly leastRatio?: number; readonly overPeer?: number }
}

export interface Result {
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
  const sorted = [...values].sort((x, y) => x - y)
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? Number.NaN
}

export const median = (values: readonly number[]): number => quantile(values, 0.5)

export type Pair<T> = readonly [ours: T, theirs: T]

/** Runs `act` on both sides, and alternates which side goes first from turn to turn. */
export async function inTurn<T, R>([ours, theirs]: Pair<T>, turn: number, act: (one: T) => Promise<R>): Promise<Pair<R>> {
  if (turn % 2 === 0) return [await act(ours), await act(theirs)]
  const first = await act(theirs)
  return [await act(ours), first]
}

/** Runs all comparisons `rounds` times, after one warm-up round. Each ratio is the median over the rounds. */
export async function measure(comparisons: readonly Comparison[], rounds: number): Promise<Result[]> {
  const ours = comparisons.map((): number[] => [])
  const peers = comparisons.map((): number[] => [])
  for (let round = 0; round <= rounds; round++) {
    for (const [i, comparison] of comparisons.entries()) {
      const peer = await comparison.peer?.run()
      const figure = await comparison.ours.run()
      if (round === 0) continue
      ours[i]?.push(figure)
      if (peer !== undefined) peers[i]?.push(peer)
    }
  }
  return comparisons.map((comparison, i) => result(comparison, ours[i] ?? [], peers[i] ?? []))
}

function result({ ours: { name, unit }, target }: Comparison, ours: readonly number[], peers: readonly number[]): Result {
  const figure = median(ours)
  const peer = peers.length === 0 ? undefined : median(peers)
  const ratio = peers.length === 0 ? undefined : median(ours.map((own, i) => own / (peers[i] as number)))
  const over = median(ours.map((own, i) => own - (peers[i] ?? Number.NaN)))
  const parts = [
    target?.least === undefined ? undefined : { text: `>= ${target.least}`, reached: figure >= target.least },
    target?.leastRatio === undefined ? undefined : { text: `>= ${target.leastRatio}x`, reached: (ratio ?? 0) >= target.leastRatio },
    target?.overPeer === undefined ? undefined : { text: `<= peer + ${target.overPeer}`, reached: over <= target.overPeer }
  ].filter(part => part !== undefined)
  const reached = parts.length === 0 ? undefined : parts.every(part => part.reached)
  return { name, unit, ours: figure, peer, ratio, target: parts.map(part => part.text).join(', '), reached }
}
