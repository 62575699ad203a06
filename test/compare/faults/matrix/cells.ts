// Compares the facts of one cell with those of upstream's runs.

import { toleranceSOf } from '../results.js'
import { eventPrefix, type Facts } from './observer.js'

export interface Comparison {
  /** A cell varies if kabuki agrees with everything that upstream's runs agree on, but they disagree on something. */
  readonly verdict: 'matches' | 'varies' | 'differs'
  readonly differences: readonly string[]
}

export function compareCell(runs: readonly Facts[], result: Facts, endS: number): Comparison {
  const differences: string[] = []
  let isVarying = false
  for (const fact of new Set([...runs, result].flatMap(Object.keys))) {
    const times = runs.filter(run => fact in run).map(run => run[fact])
    const isInAll = times.length === runs.length
    if (isInAll && fact in result) {
      // An Event arrives whenever its sender retries, so its time says little.
      if (!fact.startsWith(eventPrefix) && !isInTime(times, result[fact])) differences.push(fact)
      continue
    }
    // Where such a fact is missing, it may have followed in time after the run's end.
    const seen = fact in result ? [...times, result[fact]] : times
    if (seen.every(time => time !== null) && Math.max(...seen) + toleranceSOf(Math.max(...seen)) > endS) continue
    if (isInAll || times.length === 0) differences.push(fact)
    else isVarying = true
  }
  return { verdict: differences.length > 0 ? 'differs' : isVarying ? 'varies' : 'matches', differences }
}

function isInTime(times: readonly (number | null)[], time: number | null): boolean {
  if (time === null) return true
  const earliest = Math.min(...times)
  const latest = Math.max(...times)
  return time >= earliest - toleranceSOf(earliest) && time <= latest + toleranceSOf(latest)
}

/** Returns whether every run under a fault differs from the runs without one. */
export const isAffected = (runs: readonly Facts[], baselineRuns: readonly Facts[], endS: number): boolean =>
  runs.every(run => compareCell(baselineRuns, run, endS).verdict === 'differs')

/** Leaves out the Events that a simulated container does not get. */
export const withoutImageEvents = (facts: Facts): Facts =>
  Object.fromEntries(Object.entries(facts).filter(([fact]) => !/^event Pod (Pulling|Pulled|Created)$/.test(fact)))
