// Converts the times of a run to the cluster's time. A run measures in its host's time, which is real on threads and
// virtual in the simulator. Both times count from the start of the run.

export interface RunClock {
  /** How much faster than the host's time the cluster's clock runs. */
  readonly scale: number
  readonly advances: readonly ClockAdvance[]
}

/** `atMs` and `untilMs` are the host's times at which the advance began and ended. */
export interface ClockAdvance {
  readonly atMs: number
  readonly untilMs: number
  readonly byMs: number
  /** True if only the cluster experienced the time, so that no probe called during it. */
  readonly isSkipped: boolean
}

export const plainClock: RunClock = { scale: 1, advances: [] }

export const skipsOf = ({ advances }: RunClock): ClockAdvance[] => advances.filter(({ isSkipped }) => isSkipped)

export const totalAdvanceMs = (advances: readonly ClockAdvance[]): number =>
  advances.reduce((sum, { byMs }) => sum + byMs, 0)

export const toClusterMs = (clock: RunClock, hostMs: number): number => Math.round(toExactClusterMs(clock, hostMs))

/** The skipped time is spread evenly over the host's time that the advance took. */
export function toExactClusterMs(clock: RunClock, hostMs: number): number {
  let clusterMs = hostMs * clock.scale
  for (const { atMs, untilMs, byMs } of skipsOf(clock)) {
    if (hostMs <= atMs) continue
    clusterMs += hostMs >= untilMs ? byMs : (byMs * (hostMs - atMs)) / (untilMs - atMs)
  }
  return clusterMs
}

/** The inverse of `toExactClusterMs`. */
export function toHostMs(clock: RunClock, clusterMs: number): number {
  let skippedMs = 0
  for (const { atMs, untilMs, byMs } of skipsOf(clock)) {
    const intoMs = clusterMs - skippedMs - atMs * clock.scale
    const lengthMs = (untilMs - atMs) * clock.scale + byMs
    if (intoMs <= 0) break
    if (intoMs < lengthMs) return atMs + ((untilMs - atMs) * intoMs) / lengthMs
    skippedMs += byMs
  }
  return (clusterMs - skippedMs) / clock.scale
}
