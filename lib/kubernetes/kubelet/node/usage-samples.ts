// Says over which period metrics-server would have averaged a container's usage.
//
// cAdvisor samples each container at its own times, and a scrape finds the latest sample. The rate is that between the
// last two different samples that scrapes have found. Times are whole seconds on the cluster's clock.

import type { Random } from '../../../runtime/std/index.js'
import type { UsagePeriod } from '../container-runtime-interface.js'

/** The kubelet's housekeeping interval. A jitter adds up to as much again. */
const housekeepingMs = 10_000
/** A container's start serves as its first sample, unless the second follows sooner than this. */
const firstPeriodMsMin = 10_000
/** Every period begins within this time before its scrape. */
const lookBackMs = 70_000

const toSecond = (ms: number): number => Math.round(ms / 1000) * 1000

export class UsageSamples {
  /** The recent samples, and the next one. */
  #timesMs: number[] = []
  readonly #startedMs: number
  readonly #random: Random

  constructor(startedMs: number, random: Random) {
    this.#startedMs = toSecond(startedMs)
    this.#random = random
  }

  /** Returns undefined while the container has no rate. */
  periodAt(scrapedMs: number, resolutionMs: number): UsagePeriod | undefined {
    const timesMs = this.#samplesAround(scrapedMs)
    const foundAt = (atMs: number): number | undefined => timesMs.findLast(timeMs => timeMs <= atMs)
    const untilMs = foundAt(scrapedMs)
    if (untilMs === undefined) return undefined
    let earlierMs = scrapedMs - resolutionMs
    while (foundAt(earlierMs) === untilMs) earlierMs -= resolutionMs
    const fromMs = foundAt(earlierMs)
    if (fromMs !== undefined) return { fromMs, untilMs }
    return untilMs - this.#startedMs >= firstPeriodMsMin ? { fromMs: this.#startedMs, untilMs } : undefined
  }

  /** After a long time, or a step of the clock, the samples begin anew. */
  #samplesAround(nowMs: number): number[] {
    const firstMs = Math.max(this.#startedMs + 1000, nowMs - lookBackMs)
    const timesMs = this.#timesMs.filter(timeMs => timeMs >= firstMs && timeMs <= nowMs + 2 * housekeepingMs)
    if (timesMs.length === 0) timesMs.push(firstMs)
    let lastMs = timesMs.at(-1) as number
    while (lastMs <= nowMs) {
      lastMs += toSecond(housekeepingMs * (1 + this.#random()))
      timesMs.push(lastMs)
    }
    this.#timesMs = timesMs
    return timesMs
  }
}
