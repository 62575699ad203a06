// Looks for a run that violates the same invariant with fewer faults.
//
// Removing a step shifts every later event, so the remaining steps often miss their events. The shrinker therefore also
// retargets them at other events of the same classes, with the same seed or a new one.

import { integerBelow, type Random, seededRandom } from '../../../runtime/std/index.js'
import type { RunFailure } from '../index.js'
import type { SearchBounds } from './fault-bounds.js'
import type { PlanResult, ReplayInput, SearchPlan } from './search-plan.js'

export interface FailingRun extends ReplayInput {
  readonly strikes: readonly number[]
  readonly taken: PlanResult['taken']
  readonly failure: RunFailure
}

/** The batch size is fixed, so that the result does not depend on the number of cores. */
const batchSize = 16
/** The shrinker gives up after this many runs without a smaller failure. */
const runsWithoutProgressMax = 640

export const toFailingRun = (
  { seed }: SearchPlan,
  { strikes, taken }: PlanResult,
  failure: RunFailure
): FailingRun => ({
  seed,
  strikes,
  taken,
  failure,
  steps: taken.map(({ step }) => step)
})

const sizeOf = ({ strikes, steps }: FailingRun): number => strikes.length + steps.length

const powerLossesOf = ({ steps }: FailingRun): number => steps.filter(({ action }) => action === 'power').length

/** Prefers the run with fewer faults, then the one with fewer power losses, then the one that fails earlier. */
const isSimpler = (a: FailingRun, b: FailingRun): boolean =>
  (sizeOf(a) - sizeOf(b) || powerLossesOf(a) - powerLossesOf(b) || a.failure.atUs - b.failure.atUs) < 0

export class Shrinker {
  best: FailingRun
  runs = 0
  readonly #bounds: SearchBounds
  readonly #random: Random
  #removals: SearchPlan[]
  #shrunkAtRun = 0

  constructor(failing: FailingRun, bounds: SearchBounds) {
    this.best = failing
    this.#bounds = bounds
    this.#random = seededRandom(failing.seed)
    this.#removals = this.#allRemovals()
  }

  get isDone(): boolean {
    const runsMax = sizeOf(this.best) > 1 ? runsWithoutProgressMax : 2 * batchSize
    return sizeOf(this.best) === 0 || this.runs - this.#shrunkAtRun >= runsMax
  }

  next(runsMax: number): SearchPlan[] {
    const count = Math.min(batchSize, runsMax - this.runs)
    const plans = this.#removals.splice(0, count)
    while (plans.length < count) plans.push(this.#retargetedPlan())
    return plans
  }

  /** A result is undefined if its run crashed. */
  recordResults(plans: readonly SearchPlan[], results: readonly (PlanResult | undefined)[]): void {
    const before = this.best
    this.runs += plans.length
    for (const [at, result] of results.entries()) {
      if (result?.failure?.guarantee !== before.failure.guarantee || result.isHung) continue
      const failing = toFailingRun(plans[at] as SearchPlan, result, result.failure)
      if (isSimpler(failing, this.best)) this.best = failing
    }
    if (sizeOf(this.best) < sizeOf(before)) this.#shrunkAtRun = this.runs
    if (this.best !== before) this.#removals = this.#allRemovals()
  }

  #allRemovals(): SearchPlan[] {
    const { strikes, steps, taken, failure } = this.best
    const beforeFailure = taken.filter(({ atUs }) => atUs <= failure.atUs).map(({ step }) => step)
    const withoutPowerLoss = steps.map(step => (step.action === 'power' ? { ...step, action: 'kill' as const } : step))
    return [
      ...(powerLossesOf(this.best) > 0 && this.#bounds.actions.includes('kill') ? [{ steps: withoutPowerLoss }] : []),
      ...(beforeFailure.length < steps.length ? [{ steps: beforeFailure }] : []),
      ...(strikes.length > 1 ? [{ strikes: [] }] : []),
      ...strikes.map(number => ({ strikes: strikes.filter(other => other !== number) })),
      ...steps.map(step => ({ steps: steps.filter(other => other !== step) })).reverse()
    ].map(change => this.#plan(change))
  }

  #retargetedPlan(): SearchPlan {
    const random = this.#random
    const { strikes, steps, taken } = this.best
    const isNewSeed = random() < 0.6
    const prefixLength = isNewSeed ? 0 : integerBelow(random, steps.length)
    const rest = taken.slice(prefixLength)
    const [droppedIndex, dropShare] = [integerBelow(random, rest.length + (isNewSeed ? 1 : 0)), 0.6 * random() ** 2]
    const templates = rest.filter((_, at) => at !== droppedIndex && random() >= dropShare)
    const firstUs = templates[0]?.atUs ?? 0
    const earliestUs = taken[prefixLength - 1]?.atUs ?? 0
    return this.#plan({
      ...(isNewSeed && { seed: integerBelow(random, 2 ** 32) }),
      strikes: isNewSeed ? [] : strikes,
      steps: steps.slice(0, prefixLength),
      aims: templates,
      fromUs: !isNewSeed && random() < 0.5 ? firstUs : Math.floor(earliestUs + (firstUs - earliestUs) * random() ** 3)
    })
  }

  #plan(change: Partial<SearchPlan>): SearchPlan {
    const { seed, strikes, steps, failure } = this.best
    const { forMs, settleMs } = this.#bounds
    return {
      seed,
      strikes,
      steps,
      choiceSeed: integerBelow(this.#random, 2 ** 32),
      fromUs: 0,
      untilUs: forMs * 1000,
      rules: [],
      endUs: failure.atUs + 100 * settleMs,
      ...change
    }
  }
}
