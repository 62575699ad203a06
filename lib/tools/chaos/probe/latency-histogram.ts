// A latency histogram with one bucket per millisecond. The probe's timeout bounds the number of buckets.

export const percentiles = { p50: 50, p90: 90, p95: 95, p99: 99, max: 100 } as const

export type Latency = Readonly<Record<keyof typeof percentiles, number>>

export class LatencyHistogram {
  readonly #counts = new Map<number, number>()
  #total = 0

  add(tookMs: number): void {
    const ms = Math.round(tookMs)
    this.#counts.set(ms, (this.#counts.get(ms) ?? 0) + 1)
    this.#total++
  }

  /** Returns the percentiles by the nearest-rank method, or null if there are no samples. */
  report(): Latency | null {
    if (this.#total === 0) return null
    const sorted = [...this.#counts].sort(([a], [b]) => a - b)
    const percentileMs = (percent: number): number => {
      let rank = Math.ceil((percent * this.#total) / 100)
      for (const [ms, count] of sorted) {
        rank -= count
        if (rank <= 0) return ms
      }
      return 0
    }
    return Object.fromEntries(
      Object.entries(percentiles).map(([name, percent]) => [name, percentileMs(percent)])
    ) as Latency
  }
}
