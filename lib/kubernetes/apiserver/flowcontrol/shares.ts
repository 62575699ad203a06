// Computes how many requests each priority level may serve at once, from its configuration and from the seats that it
// can borrow from less busy levels (apiserver, pkg/util/flowcontrol/apf_controller.go, updateBorrowingLocked, and
// conc_alloc.go).

import type { PriorityLevelConfiguration } from '../../kinds/index.js'

/** The sum of upstream's defaults for --max-requests-inflight and --max-mutating-requests-inflight. */
export const seatsTotal = 600

/** The concurrency limits of a priority level, in seats. */
export interface Share {
  readonly nominal: number
  /** The number of seats that the level never lends. */
  readonly least: number
  /** The maximum number of seats, including borrowed ones. */
  readonly most: number
  readonly isExempt: boolean
}

export function sharesOf(levels: readonly PriorityLevelConfiguration[]): readonly Share[] {
  const given = levels.map(({ spec: { limited, exempt } }) => limited ?? exempt ?? {})
  const sum = given.reduce((all, { nominalConcurrencyShares = 0 }) => all + nominalConcurrencyShares, 0)
  return levels.map(({ spec: { type, limited } }, index) => {
    const { nominalConcurrencyShares = 0, lendablePercent = 0 } = given[index] ?? {}
    const nominal = sum === 0 ? 0 : Math.ceil((seatsTotal * nominalConcurrencyShares) / sum)
    const percent = limited?.borrowingLimitPercent
    return {
      nominal,
      least: nominal - Math.round((nominal * lendablePercent) / 100),
      most: nominal + (percent === undefined ? seatsTotal : Math.round((nominal * percent) / 100)),
      isExempt: type === 'Exempt'
    }
  })
}

export interface Demand extends Share {
  /** The highest number of seats recently in use or waited for. */
  readonly peak: number
  /** The peak demand, smoothed so that it decays slowly. */
  readonly smoothed: number
}

const targetLeast = 0.001

/**
 * Returns the new seat limit of each level. The value for an exempt level is used only for accounting and does not
 * limit that level.
 */
export function allotted(levels: readonly Demand[]): readonly number[] {
  const sumOf = (part: (level: Demand) => number, isExempt = false): number =>
    levels.reduce((sum, level) => sum + (level.isExempt === isExempt ? part(level) : 0), 0)
  const total = sumOf(({ nominal }) => nominal) + sumOf(({ nominal }) => nominal, true)
  const needed = (level: Demand): number => Math.max(level.least, level.isExempt ? level.peak : Math.min(level.nominal, level.peak))
  const left = total - sumOf(needed, true)
  const least = sumOf(level => level.least)
  const wantedNow = sumOf(needed)
  if (left <= least) return levels.map(level => (level.isExempt ? needed(level) : level.least))
  if (left <= wantedNow) {
    const share = (left - least) / (wantedNow - least)
    return levels.map(level => (level.isExempt ? needed(level) : level.least + Math.round((needed(level) - level.least) * share)))
  }
  const wanted = (level: Demand, factor: number): number =>
    Math.min(level.most, Math.max(needed(level), factor * Math.max(targetLeast, needed(level), level.smoothed)))
  const factor = factorFor(total, one => sumOf(level => wanted(level, one)))
  return levels.map(level => Math.round(level.isExempt ? needed(level) : wanted(level, factor)))
}

const factorMax = seatsTotal / targetLeast
const steps = 60

/** Finds by bisection the factor at which the levels' scaled demands add up to `total`. `sumBy` must grow with the factor. */
function factorFor(total: number, sumBy: (factor: number) => number): number {
  let [low, high] = [0, factorMax]
  for (let step = 0; step < steps; step++) {
    const middle = (low + high) / 2
    if (sumBy(middle) < total) low = middle
    else high = middle
  }
  return high
}
