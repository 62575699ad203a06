// Chooses the runs of the search. Each run has a new seed. Most also have one strategy, and a few rules that target
// events seen in earlier runs.
//
// Guarantee: the plans depend only on the search bounds, which include the first seed, on the recorded results, and on
// the order of calls.

import { integerBelow, pick, type Random, seededRandom } from '../../../runtime/std/index.js'
import { type ActionName, isMessageAction } from '../fault-steps/index.js'
import { RuleTargets } from './choose-events-to-target.js'
import type { SearchBounds } from './fault-bounds.js'
import { anySendPrefix } from './group-similar-events.js'
import { type PlanResult, releaseTriggers, type SearchPlan, type SearchRule } from './search-plan.js'
import { type FaultProfileName, faultProfiles, type SearchStrategy, strategies } from './strategies.js'
import { pickWeighted } from './weighted-choice.js'

/**
 * These three constants are the fractions of runs that also get their seed's scheduled faults, that start with a period
 * without faults, and that continue until `eventually` is checked.
 */
const scheduledShare = 0.05
const delayedFaultsShare = 0.1
const fullRunShare = 0.02
/**
 * The fraction of runs that are ordinary, unguided seeds. Without them, a bug that only `eventually` detects would not
 * be found until the seeds that run after the search.
 */
const unguidedShare = 0.04
const releasedShare = 0.4

const timersMax = 256
const statesMax = 1_000_000

export class SearchPlanner {
  /** The hashes of the abstract states that the runs have reached. */
  readonly states = new Set<number>()
  readonly #bounds: SearchBounds
  readonly #random: Random
  readonly #strategies: readonly SearchStrategy[]
  readonly #targets = new RuleTargets()
  readonly #timersMs: number[] = []

  constructor(bounds: SearchBounds) {
    this.#bounds = bounds
    this.#random = seededRandom(bounds.seed ^ 0x2545f491)
    this.#strategies = strategies.filter(strategy =>
      strategy.profiles.every(name => this.#allowedActions(name).length > 0)
    )
  }

  next(): SearchPlan {
    const random = this.#random
    if (random() < unguidedShare) {
      const seed = integerBelow(random, 2 ** 32)
      return {
        seed,
        strikes: undefined,
        steps: [],
        choiceSeed: seed,
        fromUs: 0,
        untilUs: 0,
        rules: [],
        endUs: undefined
      }
    }
    const { forMs, settleMs } = this.#bounds
    const strategy = pickWeighted(random, this.#strategies, ({ weight }) => weight) as SearchStrategy
    const timeoutMs = this.#sampleTimeoutMs()
    const length = pick(random, strategy.lengths)
    // Some systems do their interesting work late, so the initial period without faults may take up most of the run.
    const fromMs = random() < delayedFaultsShare ? 0.9 * forMs * random() ** 2 : 0
    const untilMs = Math.min(forMs, fromMs + length * timeoutMs)
    const tailMs = Math.min(settleMs, Math.min(1.5, length / 3) * timeoutMs)
    const rules = strategy.profiles.flatMap(name => this.#generateRules(name, timeoutMs))
    return {
      seed: integerBelow(random, 2 ** 32),
      strikes: random() < scheduledShare ? undefined : [],
      steps: [],
      choiceSeed: integerBelow(random, 2 ** 32),
      fromUs: Math.round(1000 * fromMs),
      untilUs: Math.round(1000 * untilMs),
      rules: rules.sort((a, b) => b.on.length - a.on.length),
      endUs: random() < fullRunShare ? undefined : Math.round(1000 * (untilMs + tailMs))
    }
  }

  recordResult({ classes, timersMs, states }: PlanResult): void {
    this.#targets.recordRun(classes)
    this.#timersMs.push(...timersMs)
    this.#timersMs.splice(0, this.#timersMs.length - timersMax)
    if (this.states.size < statesMax) for (const state of states) this.states.add(state)
  }

  /**
   * Returns the delay of one of the system's longer timers. Fault and run durations are multiples of it, so the search
   * suits both fast and slow systems.
   */
  #sampleTimeoutMs(): number {
    const { forMs } = this.#bounds
    const lengths =
      this.#timersMs.length === 0 ? [forMs / 10] : Array.from({ length: 6 }, () => pick(this.#random, this.#timersMs))
    return Math.min(forMs / 2, Math.max(forMs / 50, ...lengths))
  }

  #allowedActions(name: FaultProfileName): ActionName[] {
    return faultProfiles[name].actions.filter(action => this.#bounds.actions.includes(action))
  }

  #generateRules(name: FaultProfileName, timeoutMs: number): SearchRule[] {
    const random = this.#random
    const { ruleCounts, scope, probabilities, timeouts } = faultProfiles[name]
    return Array.from({ length: pick(random, ruleCounts) }, () => pick(random, this.#allowedActions(name))).flatMap(
      action => {
        const on = scope === 'all' ? anySendPrefix : this.#targets.choose(random, action, scope === 'rare')
        if (on === undefined) return []
        return {
          on,
          action,
          chance: pick(random, probabilities),
          timesMax:
            scope === 'all'
              ? Number.POSITIVE_INFINITY
              : pick(random, [2, 4, 8, 20]) * (isMessageAction(action) ? 2 : 1),
          forMs: Math.max(1, Math.round(timeouts * timeoutMs * 8 ** random())),
          release: random() < releasedShare ? pick(random, releaseTriggers) : undefined
        }
      }
    )
  }
}
