// Implements the clocks of a simulated machine. Both derive from virtual time, which actors cannot read. A machine's
// monotonic clock has an arbitrary origin and drifts. The cluster clock gives the time of day.
//
// Neither clock ever goes backwards. Clock faults apply on top of them, as on threads (actor/machine-clock.ts).

/** A machine's monotonic clock or the cluster clock, defined by an origin and a rate. It can only jump forward. */
export class SimClock {
  #originMs: number
  #originUs = 0
  #rate: number

  constructor(originMs: number, rate = 1) {
    this.#originMs = originMs
    this.#rate = rate
  }

  get rate(): number {
    return this.#rate
  }

  readAt(us: number): number {
    return this.#originMs + ((us - this.#originUs) * this.#rate) / 1000
  }

  /** Returns the first microsecond of virtual time at which this clock reads at least `ms`. */
  virtualUsOf(ms: number): number {
    if (ms === Number.POSITIVE_INFINITY) return ms
    let us = Math.ceil(this.#originUs + ((ms - this.#originMs) * 1000) / this.#rate)
    while (this.readAt(us) < ms) us++ // Correct for rounding in the division.
    return us
  }

  setRate(rate: number, nowUs: number): void {
    this.#originMs = this.readAt(nowUs)
    this.#originUs = nowUs
    this.#rate = rate
  }

  jump(byMs: number): void {
    this.#originMs += Math.max(0, byMs)
  }
}
