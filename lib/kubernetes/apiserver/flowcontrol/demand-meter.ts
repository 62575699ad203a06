// Measures a priority level's demand for seats over time (apiserver, pkg/util/flowcontrol/fairqueuing/integrator.go).

export interface DemandStats {
  readonly peak: number
  /** The average plus the standard deviation. It is undefined if no time has passed. */
  readonly envelope: number | undefined
}

export class DemandMeter {
  readonly #clock: { readonly nowMs: number }
  #seats = 0
  #peak = 0
  #sinceMs: number
  #changedMs: number
  #seatMs = 0
  #squaredSeatMs = 0

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock
    this.#sinceMs = clock.nowMs
    this.#changedMs = this.#sinceMs
  }

  add(seats: number): void {
    const { nowMs } = this.#clock
    const seatMs = this.#seats * (nowMs - this.#changedMs)
    this.#seatMs += seatMs
    this.#squaredSeatMs += this.#seats * seatMs
    this.#changedMs = nowMs
    this.#seats += seats
    if (this.#seats > this.#peak) this.#peak = this.#seats
  }

  /** Returns the demand since the last call. */
  take(): DemandStats {
    this.add(0)
    const periodMs = this.#changedMs - this.#sinceMs
    const average = this.#seatMs / periodMs
    const deviation = Math.sqrt(Math.max(0, this.#squaredSeatMs / periodMs - average ** 2))
    const stats = { peak: this.#peak, envelope: periodMs > 0 ? average + deviation : undefined }
    this.#peak = this.#seats
    this.#sinceMs = this.#changedMs
    this.#seatMs = 0
    this.#squaredSeatMs = 0
    return stats
  }
}
