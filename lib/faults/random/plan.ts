// Plans when random faults happen, which variant each one is, and how long it lasts. `choose-fault.ts` then gives each
// its targets and options.
//
// Guarantee: a plan depends only on its seed and settings. A shorter plan is a prefix of a longer one, and each fault
// has its own seed. Shortening a run or leaving out faults therefore does not change the others.

import { forkSeed, pick, type Random, seededRandom } from '../../runtime/std/index.js'
import type { FaultVariant } from './names.js'

export interface PlanSettings<Variant = FaultVariant> {
  readonly variants: readonly Variant[]
  /** If set, each seed enables about half of the variants, and at least this many. By default it enables all. */
  readonly variantsMin?: number
  /** The mean time between two faults. */
  readonly everyMs: number
  /** Each seed makes faults up to this many times more or less frequent. The default is 1. */
  readonly rateSpread?: number
  /** Most faults are short. By default, the mean is a third of the way from the minimum to the maximum. */
  readonly durationMs: { readonly min: number; readonly mean?: number; readonly max: number }
  readonly forMs: number
}

export interface PlannedFault<Variant = FaultVariant> {
  /** The start time, relative to the start of the plan. */
  readonly atMs: number
  readonly variant: Variant
  readonly durationMs: number
  /** Seeds the choice of targets and options. */
  readonly seed: number
}

export interface FaultPlan<Variant = FaultVariant> {
  readonly enabled: readonly Variant[]
  /** The faults in chronological order. */
  readonly faults: readonly PlannedFault<Variant>[]
}

const durationStepMs = 10

export function planFaults<Variant>(seed: number, settings: PlanSettings<Variant>): FaultPlan<Variant> {
  const { variants, variantsMin = variants.length, rateSpread = 1, forMs } = settings
  const random = seededRandom(seed)
  const enabled = randomSubset(random, variants, variantsMin)
  const everyMs = settings.everyMs * rateSpread ** (2 * random() - 1)
  const nextGapMs = (): number => 1 + Math.floor(2 * everyMs * random())
  const faults: PlannedFault<Variant>[] = []
  for (let atMs = nextGapMs(); atMs < forMs && enabled.length > 0; atMs += nextGapMs()) {
    const variant = pick(random, enabled)
    const durationMs = randomDurationMs(random, settings.durationMs)
    faults.push({ atMs, variant, durationMs, seed: forkSeed(random) })
  }
  return { enabled, faults }
}

/**
 * Returns about half of the items, and at least `countMin` of them. A run that mixes all faults explores none of them
 * in depth (swarm testing: Groce et al., 2012).
 */
export function randomSubset<Item>(random: Random, items: readonly Item[], countMin: number): readonly Item[] {
  if (countMin >= items.length) return items
  let subset: Item[] = []
  do {
    const before = subset
    subset = items.filter(item => before.includes(item) || random() < 0.5)
  } while (subset.length < countMin)
  return subset
}

function randomDurationMs(random: Random, { min, mean, max }: PlanSettings['durationMs']): number {
  const exponent = mean === undefined ? 2 : (max - mean) / (mean - min)
  const durationMs = min + (max - min) * random() ** exponent
  return durationStepMs * Math.max(1, Math.round(durationMs / durationStepMs))
}
