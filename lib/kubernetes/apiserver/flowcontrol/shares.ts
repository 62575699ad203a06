// Shares: how many requests each priority level may serve at once: by its configuration, and by what it may borrow while others need less (apiserver,
// pkg/util/flowcontrol/apf_controller.go, updateBorrowingLocked, and conc_alloc.go).

import type { PriorityLevelConfiguration } from '../../kinds/index.js'

/** As upstream's --max-requests-inflight and --max-mutating-requests-inflight together. */
export const seatsTotal = 600

/** In seats. */
export interface Share {
  readonly nominal: number
  /** What it never lends. */
  readonly least: number
  /** What it may have with all it borrows. */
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
  /** The most that was in use and wanted of late. */
  readonly peak: number
  /** The same, falling slowly. */
  readonly smoothed: number
}

const targetLeast = 0.001

/** The seats that each level has from now on; those of exempt levels are for others to know, not for it. */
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

/** By which what levels want fills the total. The more it is, the more they get. */
function factorFor(total: number, sumBy: (factor: number) => number): number {
  let [low, high] = [0, factorMax]
  for (let step = 0; step < steps; step++) {
    const middle = (low + high) / 2
    if (sumBy(middle) < total) low = middle
    else high = middle
  }
  return high
}
