// Decides how far each clock moves in one step of an advance.
//
// A step fires all the timers that fall into it at once. That does not harm periodic work, but it would stretch a chain
// of short waits, such as an election, until a timeout above it expires. So a step ends where such a wait does.
//
// While requests are stuck, the order of timeouts and retries decides whether a leader keeps its Lease. So the steps
// then go from wait to wait. They grow with time, because a cluster soon settles into repeating the same failures.
//
// In a calm cluster, the monotonic clock only drives renewals and pings that succeed, and those are most of the cost.
// It then catches up with the cluster clock at growing intervals, and at the end.

import { fineStepMs } from '../../actor/index.js'

/** What the idle cluster waits for. A time is Infinity if there is no such wait. */
export interface PendingWaits {
  /**
   * The time until a slow link or disk delivers, or an exact timer is due. Passing it would make that link or disk
   * slower than its fault says.
   */
  readonly exactInMs: number
  /** The time until a short wait of an actor ends. */
  readonly briefInMs: number
  /** The time until the next wait of any length ends on the monotonic clock. */
  readonly waitInMs: number
  /** The time until the next timer on the cluster clock. */
  readonly timerInMs: number
  readonly isDisturbed: boolean
}

export interface Step {
  readonly clusterMs: number
  readonly monotonicMs: number
}

/** Some retries never end, so the steps through short waits grow within this range while there are any. */
const briefStepMs = { min: 5, max: 250 }
const growth = 1.2
/** In a disturbed cluster, waits share a step if they end within this time, or this share of the disturbed time. */
const disturbedStepMsMin = 25
const disturbedStepShare = 1 / 100
/** A fine step ends at the next timer, because a late one would delay all its later periods. Near ones share a step. */
const timerStepMsMin = 250
/** Within this time, every component asks its peers something, and so finds out whether they are silent. */
const calmAfterMs = 20_000
/** The monotonic clock lags by at most this share of the calm time, and by at most this many steps. */
const lagShareMax = 1 / 3
const lagStepsMax = 60

export class StepSizer {
  /** For how long no request has been stuck, no fault has delayed anything, and no actor has started or exited. */
  calmMs: number
  /** For how long the cluster has been disturbed in this advance. */
  disturbedMs: number
  readonly #stepMs: number
  #briefStepMs = briefStepMs.min
  #lagMs = 0

  /** With a `stepMs` above a second, the cluster clock takes no shorter steps, so the monotonic clock may move less. */
  constructor(stepMs: number, calmMs: number, disturbedMs = 0) {
    this.#stepMs = stepMs
    this.calmMs = calmMs
    this.disturbedMs = disturbedMs
  }

  next(remainingMs: number, waits: PendingWaits): Step {
    const isFine = this.#isFine
    const timerMs = isFine ? Math.max(waits.timerInMs, timerStepMsMin) : this.#stepMs
    const fullMs = Math.min(this.#stepMs, remainingMs, timerMs)
    const limitMs = this.#limitMs(waits)
    const monotonicMs = Math.min(fullMs, limitMs)
    const clusterMs = isFine ? monotonicMs : fullMs
    if (waits.isDisturbed) this.disturbedMs += monotonicMs
    if (waits.isDisturbed || Number.isFinite(waits.exactInMs)) this.endCalm()
    if (Number.isFinite(limitMs)) return { clusterMs, monotonicMs }
    this.calmMs += clusterMs
    this.#lagMs += clusterMs
    return { clusterMs, monotonicMs: clusterMs < remainingMs && this.#mayLag ? 0 : this.#takeLag() }
  }

  /** The lag is dropped, because catching up would shorten the waits that have begun since. */
  endCalm(): void {
    this.#lagMs = 0
    this.calmMs = 0
  }

  get #isFine(): boolean {
    return this.#stepMs <= fineStepMs
  }

  #limitMs({ exactInMs, briefInMs, waitInMs, isDisturbed }: PendingWaits): number {
    const briefMs = Math.max(briefInMs, this.#briefStepMs)
    const grownMs = Math.min(briefStepMs.max, growth * this.#briefStepMs)
    this.#briefStepMs = Number.isFinite(briefInMs) ? grownMs : briefStepMs.min
    const disturbedLimitMs = isDisturbed ? this.#disturbedStepMs(waitInMs) : Number.POSITIVE_INFINITY
    return Math.max(0, Math.min(exactInMs, briefMs, disturbedLimitMs))
  }

  #disturbedStepMs(waitInMs: number): number {
    if (!this.#isFine) return fineStepMs
    return Math.min(fineStepMs, Math.max(waitInMs, disturbedStepMsMin, disturbedStepShare * this.disturbedMs))
  }

  get #mayLag(): boolean {
    return this.calmMs > calmAfterMs && this.#lagMs < Math.min(lagShareMax * this.calmMs, lagStepsMax * this.#stepMs)
  }

  #takeLag(): number {
    const lagMs = this.#lagMs
    this.#lagMs = 0
    return lagMs
  }
}
