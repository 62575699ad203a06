// Explains the first seed of each distinct failure while the search goes on. It takes the seeds in order, however the
// threads finish them, so the same command always reports the same seeds.

import type { SystemSeedResult } from '../../../lib/hosts/simulator/node/index.js'
import { isFailing } from '../../../lib/tools/sim-command/workloads/index.js'
import { shrunkSeedsMax } from './sim.js'

export class FailureQueue<Report> {
  readonly #explain: (result: SystemSeedResult) => Promise<Report>
  readonly #waiting = new Map<number, SystemSeedResult>()
  readonly #guarantees = new Set<string>()
  #reports: Promise<Report[]> = Promise.resolve([])
  #nextSeed: number

  constructor(firstSeed: number, explain: (result: SystemSeedResult) => Promise<Report>) {
    this.#nextSeed = firstSeed
    this.#explain = explain
  }

  add(result: SystemSeedResult): void {
    this.#waiting.set(result.seed, result)
    for (; this.#waiting.has(this.#nextSeed); this.#waiting.delete(this.#nextSeed++))
      this.#take(this.#waiting.get(this.#nextSeed) as SystemSeedResult)
  }

  /** `results` has all seeds in order, including those that waited for a seed that crashed. */
  finish(results: readonly SystemSeedResult[]): Promise<Report[]> {
    for (const result of results) this.#take(result)
    return this.#reports
  }

  #take(result: SystemSeedResult): void {
    const guarantee = isFailing(result) ? result.failure?.guarantee : undefined
    if (guarantee === undefined || this.#guarantees.has(guarantee) || this.#guarantees.size >= shrunkSeedsMax) return
    this.#guarantees.add(guarantee)
    this.#reports = this.#reports.then(async earlier => [...earlier, await this.#explain(result)])
    this.#reports.catch(() => undefined) // `finish` reports the error.
  }
}
