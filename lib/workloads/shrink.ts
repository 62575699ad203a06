// Shrinks a failing case: a shorter run, then fewer faults, clients and operations. It is a pure generator that yields cases to try, best
// first. Faults are reduced by delta debugging (Zeller and Hildebrandt, 2002) and the rest by halving, so the result is small but not
// minimal.
//
// Guarantee: it returns the original case, or one that was tried and violates the same guarantee.

import type { Case } from './case.js'
import type { RunOptions } from './run.js'
import type { WorkloadName } from './workloads.js'

/** The result of running one candidate case. */
export interface Trial {
  readonly fails: boolean
  /** The sequence numbers of the faults that were injected. */
  readonly strikes: readonly number[]
  readonly clients: number
  readonly watchers: number
  readonly operations: number
}

export interface Shrinkage<Name extends string = WorkloadName> {
  readonly case: Case<Name>
  readonly trial: Trial
}

/**
 * Yields batches of cases that are smaller than the best so far, smallest first. The caller passes back their results
 * in the same order.
 */
export type Shrinking<Name extends string> = Generator<readonly Case<Name>[], Shrinkage<Name>, readonly Trial[]>

export interface ShrinkLimits {
  readonly forMs: number
  readonly forMsMin: number
}

const roundMs = 100
const all = Number.POSITIVE_INFINITY

export function* shrink<Name extends string>(start: Case<Name>, trial: Trial, { forMs, forMsMin }: ShrinkLimits): Shrinking<Name> {
  let best: Shrinkage<Name> = { case: start, trial }
  /** Tries smaller cases, and makes the first that fails the new best. Returns its index, or -1 if none fails. */
  function* take(options: readonly RunOptions[]): Taking<Name> {
    const cases = options.map(own => ({ ...best.case, options: { ...best.case.options, ...own } }))
    if (cases.length === 0) return -1
    const trials = yield cases
    const at = trials.findIndex(({ fails }) => fails)
    if (at >= 0) best = { case: cases[at] as Case<Name>, trial: trials[at] as Trial }
    return at
  }
  let any = false
  function* shorter(shares: readonly number[]): Taking<Name> {
    const lengths = parts(best.case.options.forMs ?? forMs, forMsMin, shares)
    return yield* take(lengths.map(ms => ({ forMs: ms })))
  }
  do {
    any = false
    while ((yield* shorter([0.25, 0.5, 0.75])) >= 0) any = true
    if (
      yield* fewerStrikes(
        take,
        () => best.trial.strikes,
        () => shorter([0.5, 0.75])
      )
    )
      any = true
    for (const part of ['clients', 'watchers', 'operations'] as const) {
      const least = part === 'operations' ? 1 : 0
      const now = (): number => Math.min(best.trial[part], best.case.options[part] ?? all)
      while ((yield* take(fewer(now(), least).map(count => ({ [part]: count })))) >= 0) any = true
    }
    while ((yield* shorter([0.8, 0.9])) >= 0) any = true
  } while (any)
  return best
}

type Taking<Name extends string> = Generator<readonly Case<Name>[], number, readonly Trial[]>

/**
 * Removes ever smaller chunks of faults (delta debugging). After each successful removal it tries a shorter run, which
 * also has fewer faults.
 */
function* fewerStrikes<Name extends string>(
  take: (options: readonly RunOptions[]) => Taking<Name>,
  left: () => readonly number[],
  shorter: () => Taking<Name>
): Generator<readonly Case<Name>[], boolean, readonly Trial[]> {
  if (left().length === 0) return false
  if ((yield* take([{ strikes: [] }])) >= 0) return true
  let shrunk = false
  let size = Math.ceil(left().length / 2)
  let from = 0 // The chunks before this index could not be removed in the last attempt, so they are tried last.
  while (size >= 1 && left().length > 1) {
    const strikes = left()
    const starts = Array.from({ length: Math.ceil(strikes.length / size) }, (_, at) => at * size)
    const inTurn = [...starts.filter(start => start >= from), ...starts.filter(start => start < from)]
    const at = yield* take(inTurn.map(start => ({ strikes: [...strikes.slice(0, start), ...strikes.slice(start + size)] })))
    if (at >= 0) {
      shrunk = true
      from = inTurn[at] as number
      while ((yield* shorter()) >= 0);
      size = Math.min(size, Math.ceil(left().length / 2))
    } else {
      from = 0
      if (size === 1) break
      size = Math.ceil(size / 2)
    }
  }
  return shrunk
}

/** Returns candidate durations below `ms`, in ascending order. */
function parts(ms: number, least: number, shares: readonly number[]): number[] {
  const lengths = shares.map(share => Math.max(least, Math.round((ms * share) / roundMs) * roundMs))
  return [...new Set(lengths)].filter(length => length < ms)
}

/** Returns candidate counts below `count`, in ascending order. */
const fewer = (count: number, least: number): number[] =>
  [...new Set([least, count >> 2, count >> 1, count - (count >> 2), count - 1])]
    .filter(less => less >= least && less < count)
    .sort((a, b) => a - b)
