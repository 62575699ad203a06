// Tracks the cost of an evaluation, and aborts the evaluation when it exceeds the limit.
//
// The meter has two counters. The cost follows upstream, and users see it and tune their rules by it. It is partly a
// guess, and some operations that are free upstream are not free here, such as concatenating lists. The work counter
// therefore counts the items and characters that are actually processed.
//
// Both counters have a limit. Neither measures time, so an expression is aborted at the same point on every machine.

import type { Gates } from '../../feature-gates/index.js'

/** The units of work that are allowed per unit of the cost limit. */
const workPerCost = 20

/** Aborts the evaluation, with the same message as upstream. */
export class CostExceeded extends Error {
  constructor() {
    super('operation cancelled: actual cost limit exceeded')
  }
}

export class CostMeter {
  /** The feature gates, which a few functions need because their results differ between Kubernetes versions. */
  readonly gates: Gates | undefined
  readonly #costMax: number
  readonly #workMax: number
  #cost = 0
  #work = 0

  constructor(costMax: number, gates?: Gates) {
    this.gates = gates
    this.#costMax = costMax
    this.#workMax = costMax * workPerCost
  }

  /**
   * The cost to charge against the object's budget. It is at least the equivalent of the work done, and at most the
   * limit.
   */
  get cost(): number {
    return Math.min(this.#costMax, Math.max(this.#cost, Math.floor(this.#work / workPerCost)))
  }

  spend(cost: number): void {
    this.#cost += cost
    if (this.#cost > this.#costMax) throw new CostExceeded()
  }

  /** Aborts the evaluation ahead of a call if the call's minimum cost would exceed the limit. */
  checkAffordable(cost: number): void {
    if (this.#cost + cost > this.#costMax) this.spend(cost)
  }

  /** Counts work against the limit. Call this before doing the work. */
  addWork(steps: number): void {
    this.#work += steps
    if (this.#work > this.#workMax) throw new CostExceeded()
  }
}
