// Bounds the share of `--for` that the runs without faults take. When it is spent, they all leave out the same
// remaining steps, and the rest of the time goes to plans for the steps that were learned.

import type { RecordedStep } from '../analysis/index.js'
import type { SearchOptions } from './options-progress-and-result.js'
import { hasActed } from './run-recorder.js'

const share = 0.4
const budgetMsMin = 60_000

/** Selected plans may need any step, so they lift the bound. */
export const learningBudgetMs = ({
  forMs,
  plans,
  isListOnly
}: Pick<SearchOptions, 'forMs' | 'plans' | 'isListOnly'>): number =>
  forMs === undefined || plans !== undefined || isListOnly
    ? Number.POSITIVE_INFINITY
    : Math.max(budgetMsMin, share * forMs)

export class StepLimit {
  /** The first step that the runs leave out. */
  firstOmitted: string | undefined
  readonly #begun = new Set<string>()
  readonly #isSpent: () => boolean

  constructor(isSpent: () => boolean) {
    this.#isSpent = isSpent
  }

  /**
   * The first run that reaches a step decides for all. They go on until the operator has acted, and never stop halfway
   * through deleting.
   */
  readonly mayBegin = (name: string, earlier: readonly RecordedStep[]): boolean => {
    if (this.#begun.has(name)) return true
    if (this.#isSpent() && earlier.some(hasActed) && name !== 'delete-rest') this.firstOmitted ??= name
    if (this.firstOmitted === undefined) this.#begun.add(name)
    return this.#begun.has(name)
  }
}
