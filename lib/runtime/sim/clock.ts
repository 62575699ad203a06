// Implements the clocks of a simulated machine. Both derive from virtual time, which actors cannot read. A machine's
// monotonic clock has an arbitrary origin and drifts. The cluster clock gives the time of day.
//
// Neither clock ever goes backwards, however it is adjusted.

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

/** A machine's view of the cluster clock. If it is set back, it stops until time has caught up. */
export class WallClock {
  readonly #cluster: SimClock
  #skewMs = 0
  #latestReadingMs = 0

  constructor(cluster: SimClock) {
    this.#cluster = cluster
  }

  readAt(us: number): number {
    const ms = this.#cluster.readAt(us) + this.#skewMs
    if (ms > this.#latestReadingMs) this.#latestReadingMs = ms
    return this.#latestReadingMs
  }

  virtualUsOf(ms: number, nowUs: number): number {
    if (ms <= this.readAt(nowUs)) return nowUs
    const us = this.#cluster.virtualUsOf(ms - this.#skewMs)
    // Subtracting the skew can cause a rounding error, so make sure that the result is in the future.
    return this.readAt(nowUs) < ms && us <= nowUs ? nowUs + 1 : us
  }

  setSkew(ms: number): void {
    this.#skewMs = ms
  }
}
