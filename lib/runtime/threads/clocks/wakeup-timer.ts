// Each thread uses a single timer for all its actors, which is set to the earliest deadline on the monotonic clock or
// the cluster clock.

import type { ClusterClock } from './cluster-clock.js'

const slackMs = 0.5
/**
 * The timer may fire up to this much too early, which is cheaper than resetting it after every turn. Beyond that it is
 * reset, because waking an idle thread needlessly costs more.
 */
const earlyMsMax = 100
const delayMsMax = 2 ** 31 - 1

export class WakeupTimer {
  readonly #clock: ClusterClock
  readonly #onFire: () => void
  #timer: NodeJS.Timeout | undefined
  #atMs = Number.POSITIVE_INFINITY
  #firedMs: number | undefined
  #isStopped = false

  constructor(clock: ClusterClock, onFire: () => void) {
    this.#clock = clock
    this.#onFire = onFire
  }

  /** Sets the timer for the earlier of the two deadlines. */
  set(realAtMs: number, clusterAtMs: number): void {
    if (clusterAtMs === Number.POSITIVE_INFINITY && this.#isSetFor(realAtMs)) return
    const now = performance.now()
    const cluster = clusterAtMs === Number.POSITIVE_INFINITY ? clusterAtMs : now + this.#clock.realDelayMs(clusterAtMs)
    const atMs = Math.min(realAtMs, cluster)
    if (this.#isSetFor(atMs)) return
    clearTimeout(this.#timer)
    this.#atMs = atMs
    this.#timer = setTimeout(this.fire, Math.min(Math.max(0, Math.ceil(atMs - now)), delayMsMax))
    if (this.#isStopped) this.#timer.unref() // The timeout of a call after the stop must not keep the process alive.
  }

  /** Fires the timer immediately. */
  readonly fire = (): void => {
    this.#firedMs = performance.now()
    this.#onFire()
  }

  /**
   * Returns when the timer fired, or undefined if it has not fired since the last call. After it has fired, the caller
   * must set it again.
   */
  takeFiredMs(): number | undefined {
    const firedMs = this.#firedMs
    if (firedMs !== undefined) this.#atMs = Number.POSITIVE_INFINITY
    this.#firedMs = undefined
    return firedMs
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  #isSetFor(atMs: number): boolean {
    return atMs >= this.#atMs - slackMs && (atMs <= this.#atMs + earlyMsMax || atMs === Number.POSITIVE_INFINITY)
  }
}
