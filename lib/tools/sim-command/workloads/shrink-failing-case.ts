// Shrinks a failing case: a shorter run, then fewer faults, clients and operations. It is a pure generator that yields
// cases to try, best first. Faults are reduced by delta debugging (Zeller and Hildebrandt, 2002) and the rest by
// halving, so the result is small but not minimal.
//
// Guarantee: it returns the original case, or one that was tried and violates the same guarantee.

import type { RunOptions } from './run-options-and-result.js'
import type { SimCase } from './sim-case.js'
import type { WorkloadName } from './workloads.js'

/** The result of running one candidate case. */
export interface ShrinkTrial {
  readonly fails: boolean
  /** The sequence numbers of the faults that were injected. */
  readonly strikes: readonly number[]
  readonly clients: number
  readonly watchers: number
  readonly operations: number
}

export interface ShrunkCase<Name extends string = WorkloadName> {
  readonly case: SimCase<Name>
  readonly trial: ShrinkTrial
}

/**
 * Yields batches of cases that are smaller than the best so far, smallest first. The caller passes back their results
 * in the same order.
 */
export type Shrinker<Name extends string> = Generator<
  readonly SimCase<Name>[],
  ShrunkCase<Name>,
  readonly ShrinkTrial[]
>

export interface ShrinkLimits {
  readonly forMs: number
  readonly forMsMin: number
}

const roundMs = 100
const unlimited = Number.POSITIVE_INFINITY

export function* shrink<Name extends string>(
  start: SimCase<Name>,
  trial: ShrinkTrial,
  { forMs, forMsMin }: ShrinkLimits
): Shrinker<Name> {
  let best: ShrunkCase<Name> = { case: start, trial }
  /** Tries smaller cases, and makes the first that fails the new best. Returns its index, or -1 if none fails. */
  function* tryVariants(options: readonly RunOptions[]): ShrinkAttempt<Name> {
    const cases = options.map(overrides => ({ ...best.case, options: { ...best.case.options, ...overrides } }))
    if (cases.length === 0) return -1
    const trials = yield cases
    const index = trials.findIndex(({ fails }) => fails)
    if (index >= 0) best = { case: cases[index] as SimCase<Name>, trial: trials[index] as ShrinkTrial }
    return index
  }
  let hasShrunk = false
  function* tryShorter(fractions: readonly number[]): ShrinkAttempt<Name> {
    const lengths = shorterDurations(best.case.options.forMs ?? forMs, forMsMin, fractions)
    return yield* tryVariants(lengths.map(ms => ({ forMs: ms })))
  }
  do {
    hasShrunk = false
    while ((yield* tryShorter([0.25, 0.5, 0.75])) >= 0) hasShrunk = true
    if (
      yield* reduceStrikes(
        tryVariants,
        () => best.trial.strikes,
        () => tryShorter([0.5, 0.75])
      )
    )
      hasShrunk = true
    for (const dimension of ['clients', 'watchers', 'operations'] as const) {
      const minimum = dimension === 'operations' ? 1 : 0
      const currentCount = (): number => Math.min(best.trial[dimension], best.case.options[dimension] ?? unlimited)
      while ((yield* tryVariants(smallerCounts(currentCount(), minimum).map(count => ({ [dimension]: count })))) >= 0)
        hasShrunk = true
    }
    while ((yield* tryShorter([0.8, 0.9])) >= 0) hasShrunk = true
  } while (hasShrunk)
  return best
}

type ShrinkAttempt<Name extends string> = Generator<readonly SimCase<Name>[], number, readonly ShrinkTrial[]>

/**
 * Removes ever smaller chunks of faults (delta debugging). After each successful removal it tries a shorter run, which
 * also has fewer faults.
 */
function* reduceStrikes<Name extends string>(
  tryVariants: (options: readonly RunOptions[]) => ShrinkAttempt<Name>,
  remaining: () => readonly number[],
  tryShorter: () => ShrinkAttempt<Name>
): Generator<readonly SimCase<Name>[], boolean, readonly ShrinkTrial[]> {
  if (remaining().length === 0) return false
  if ((yield* tryVariants([{ strikes: [] }])) >= 0) return true
  let shrunk = false
  let size = Math.ceil(remaining().length / 2)
  let from = 0 // The chunks before this index could not be removed in the last attempt, so they are tried last.
  while (size >= 1 && remaining().length > 1) {
    const strikes = remaining()
    const starts = Array.from({ length: Math.ceil(strikes.length / size) }, (_, index) => index * size)
    const rotated = [...starts.filter(start => start >= from), ...starts.filter(start => start < from)]
    const index = yield* tryVariants(
      rotated.map(start => ({ strikes: [...strikes.slice(0, start), ...strikes.slice(start + size)] }))
    )
    if (index >= 0) {
      shrunk = true
      from = rotated[index] as number
      while ((yield* tryShorter()) >= 0);
      size = Math.min(size, Math.ceil(remaining().length / 2))
    } else {
      from = 0
      if (size === 1) break
      size = Math.ceil(size / 2)
    }
  }
  return shrunk
}

/** Returns candidate durations below `ms`, in ascending order. */
function shorterDurations(ms: number, minimum: number, fractions: readonly number[]): number[] {
  const lengths = fractions.map(fraction => Math.max(minimum, Math.round((ms * fraction) / roundMs) * roundMs))
  return [...new Set(lengths)].filter(length => length < ms)
}

/** Returns candidate counts below `count`, in ascending order. */
const smallerCounts = (count: number, minimum: number): number[] =>
  [...new Set([minimum, count >> 2, count >> 1, count - (count >> 2), count - 1])]
    .filter(candidate => candidate >= minimum && candidate < count)
    .sort((a, b) => a - b)
