// Meter: what an evaluation has cost, and the end of one that costs too much.
//
// It counts twice. The cost is upstream's, which users see and tune their rules by. Some of it is a guess, and some operations are free there that
// are not here (joining lists), so `work` counts what is really done: items and characters that were touched. Both have a limit, and neither is time,
// so an expression ends in the same place on every machine.

import type { Gates } from '../../gates/index.js'

/** Steps for each unit of cost that may be spent. */
const workPerCost = 20

/** Ends the evaluation; the text is upstream's. */
export class CostExceeded extends Error {
  constructor() {
    super('operation cancelled: actual cost limit exceeded')
  }
}

export class Meter {
  /** A few functions give other results in later versions. */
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

  /** What it counts for among all rules of an object: no rule is cheaper than what it made us do. */
  get cost(): number {
    return Math.min(this.#costMax, Math.max(this.#cost, Math.floor(this.#work / workPerCost)))
  }

  spend(cost: number): void {
    this.#cost += cost
    if (this.#cost > this.#costMax) throw new CostExceeded()
  }

  /** Ends the evaluation before a call that will cost at least this much, if that is too much. */
  afford(cost: number): void {
    if (this.#cost + cost > this.#costMax) this.spend(cost)
  }

  /** Called before the work is done. */
  work(steps: number): void {
    this.#work += steps
    if (this.#work > this.#workMax) throw new CostExceeded()
  }
}
