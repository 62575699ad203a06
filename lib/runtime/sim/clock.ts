// Implements the clocks of a simulated machine. Both derive from virtual time, which actors cannot read. A machine's
// real clock has an arbitrary origin and drifts. The cluster clock gives the time of day.
//
// Neither clock ever goes backwards, however it is adjusted.

/** A machine's real clock or the cluster clock, defined by an origin and a rate. It can only jump forward. */
export class Clock {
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

  at(us: number): number {
    return this.#originMs + ((us - this.#originUs) * this.#rate) / 1000
  }

  /** Returns the first microsecond of virtual time at which this clock reads at least `ms`. */
  when(ms: number): number {
    if (ms === Number.POSITIVE_INFINITY) return ms
    let us = Math.ceil(this.#originUs + ((ms - this.#originMs) * 1000) / this.#rate)
    while (this.at(us) < ms) us++ // Correct for rounding in the division.
    return us
  }

  run(rate: number, nowUs: number): void {
    this.#originMs = this.at(nowUs)
    this.#originUs = nowUs
    this.#rate = rate
  }

  jump(byMs: number): void {
    this.#originMs += Math.max(0, byMs)
  }
}

/** A machine's view of the cluster clock. If it is set back, it stops until time has caught up. */
export class WallClock {
  readonly #cluster: Clock
  #skewMs = 0
  #shownMs = 0

  constructor(cluster: Clock) {
    this.#cluster = cluster
  }

  at(us: number): number {
    const ms = this.#cluster.at(us) + this.#skewMs
    if (ms > this.#shownMs) this.#shownMs = ms
    return this.#shownMs
  }

  when(ms: number, nowUs: number): number {
    if (ms <= this.at(nowUs)) return nowUs
    const us = this.#cluster.when(ms - this.#skewMs)
    // Subtracting the skew can cause a rounding error, so make sure that the result is in the future.
    return this.at(nowUs) < ms && us <= nowUs ? nowUs + 1 : us
  }

  skew(ms: number): void {
    this.#skewMs = ms
  }
}
