// Computes how many requests each priority level may serve at once, from its configuration and from the seats that it
// can borrow from less busy levels (apiserver, pkg/util/flowcontrol/apf_controller.go, updateBorrowingLocked, and
// conc_alloc.go).

import type { PriorityLevelConfiguration } from '../../kinds/index.js'

/** The sum of upstream's defaults for --max-requests-inflight and --max-mutating-requests-inflight. */
export const seatsTotal = 600

/** The concurrency limits of a priority level, in seats. */
export interface SeatShare {
  readonly nominal: number
  /** The number of seats that the level never lends. */
  readonly lowerLimit: number
  /** The maximum number of seats, including borrowed ones. */
  readonly upperLimit: number
  readonly isExempt: boolean
}

export function computeSeatShares(levels: readonly PriorityLevelConfiguration[]): readonly SeatShare[] {
  const configs = levels.map(({ spec: { limited, exempt } }) => limited ?? exempt ?? {})
  const sum = configs.reduce((all, { nominalConcurrencyShares = 0 }) => all + nominalConcurrencyShares, 0)
  return levels.map(({ spec: { type, limited } }, index) => {
    const { nominalConcurrencyShares = 0, lendablePercent = 0 } = configs[index] ?? {}
    const nominal = sum === 0 ? 0 : Math.ceil((seatsTotal * nominalConcurrencyShares) / sum)
    const percent = limited?.borrowingLimitPercent
    return {
      nominal,
      lowerLimit: nominal - Math.round((nominal * lendablePercent) / 100),
      upperLimit: nominal + (percent === undefined ? seatsTotal : Math.round((nominal * percent) / 100)),
      isExempt: type === 'Exempt'
    }
  })
}

export interface SeatDemand extends SeatShare {
  /** The highest number of seats recently in use or waited for. */
  readonly peak: number
  /** The recent demand, smoothed so that it decays slowly. */
  readonly smoothed: number
}

const targetMin = 0.001

/**
 * Returns the new seat limit of each level. The value for an exempt level is used only for accounting and does not
 * limit that level.
 */
export function allocateSeats(levels: readonly SeatDemand[]): readonly number[] {
  const sumOf = (select: (level: SeatDemand) => number, isExempt = false): number =>
    levels.reduce((sum, level) => sum + (level.isExempt === isExempt ? select(level) : 0), 0)
  const total = sumOf(({ nominal }) => nominal) + sumOf(({ nominal }) => nominal, true)
  const needed = (level: SeatDemand): number =>
    Math.max(level.lowerLimit, level.isExempt ? level.peak : Math.min(level.nominal, level.peak))
  const remaining = total - sumOf(needed, true)
  const lowerLimitSum = sumOf(level => level.lowerLimit)
  const neededSum = sumOf(needed)
  if (remaining <= lowerLimitSum) return levels.map(level => (level.isExempt ? needed(level) : level.lowerLimit))
  if (remaining <= neededSum) {
    const share = (remaining - lowerLimitSum) / (neededSum - lowerLimitSum)
    return levels.map(level =>
      level.isExempt ? needed(level) : level.lowerLimit + Math.round((needed(level) - level.lowerLimit) * share)
    )
  }
  const targetSeats = (level: SeatDemand, factor: number): number =>
    Math.min(level.upperLimit, Math.max(needed(level), factor * Math.max(targetMin, needed(level), level.smoothed)))
  const factor = findScaleFactor(total, candidate => sumOf(level => targetSeats(level, candidate)))
  return levels.map(level => Math.round(level.isExempt ? needed(level) : targetSeats(level, factor)))
}

const factorMax = seatsTotal / targetMin
const bisectionSteps = 60

/**
 * Finds by bisection the factor at which the levels' scaled demands add up to `total`. `sumBy` must grow with the
 * factor.
 */
function findScaleFactor(total: number, sumBy: (factor: number) => number): number {
  let [low, high] = [0, factorMax]
  for (let step = 0; step < bisectionSteps; step++) {
    const middle = (low + high) / 2
    if (sumBy(middle) < total) low = middle
    else high = middle
  }
  return high
}
