// Alarm: the one timer of a thread, on the earliest deadline of the two clocks.

import type { ClusterClock } from './clock.js'

const slackMs = 0.5
/** Ringing early costs less than setting the timer at every turn. But an idle thread would be woken for nothing, which costs more. */
const earlyMsMax = 100
const delayMsMax = 2 ** 31 - 1

export class Alarm {
  readonly #clock: ClusterClock
  readonly #ring: () => void
  #timer: NodeJS.Timeout | undefined
  #atMs = Number.POSITIVE_INFINITY
  #rangMs: number | undefined

  constructor(clock: ClusterClock, ring: () => void) {
    this.#clock = clock
    this.#ring = ring
  }

  /** Rings when the first of both has come. */
  set(realAtMs: number, clusterAtMs: number): void {
    if (clusterAtMs === Number.POSITIVE_INFINITY && this.#isSetFor(realAtMs)) return
    const now = performance.now()
    const cluster = clusterAtMs === Number.POSITIVE_INFINITY ? clusterAtMs : now + this.#clock.realDelayMs(clusterAtMs)
    const atMs = Math.min(realAtMs, cluster)
    if (this.#isSetFor(atMs)) return
    clearTimeout(this.#timer)
    this.#atMs = atMs
    this.#timer = setTimeout(this.ring, Math.min(Math.max(0, Math.ceil(atMs - now)), delayMsMax))
  }

  /** Rings now. */
  readonly ring = (): void => {
    this.#rangMs = performance.now()
    this.#ring()
  }

  /** When it rang, if it has since the last call. What was due then is being done: it is to be set anew. */
  take(): number | undefined {
    const rangMs = this.#rangMs
    if (rangMs !== undefined) this.#atMs = Number.POSITIVE_INFINITY
    this.#rangMs = undefined
    return rangMs
  }

  stop(): void {
    clearTimeout(this.#timer)
  }

  #isSetFor(atMs: number): boolean {
    return atMs >= this.#atMs - slackMs && (atMs <= this.#atMs + earlyMsMax || atMs === Number.POSITIVE_INFINITY)
  }
}
