// Counts the requests of one flood by their result, and keeps their latencies. A flow's counts have
// fractions, which are rounded so that the results still add up.

import { type AttemptResult, isRetryable, isSuccess } from './attempt.js'
import type { FloodResults } from './protocol.js'

/** Latencies keep three digits, so that each power of ten has at most 900 buckets. */
const latencyDigits = 3
const latencyMsMin = 0.01
const errorLengthMax = 300

export class Tally {
  sent = 0
  retries = 0
  watching = 0
  readonly #counts = { succeeded: 0, rejected: 0, timedOut: 0, failed: 0 }
  readonly #countsByLatency = new Map<number, number>()
  #finished = 0
  #skipped = 0
  #limit: string | undefined
  #lastError: string | undefined
  #hasClientError = false

  get open(): number {
    return this.sent - this.#finished
  }

  skip(limit: string, count = 1): void {
    this.#skipped += count
    this.#limit = limit
  }

  finish(result: AttemptResult, tookMs: number, count = 1): void {
    const outcome = outcomeOf(result)
    const bucket = Number(Math.max(latencyMsMin, tookMs).toPrecision(latencyDigits))
    this.#finished += count
    this.#counts[outcome] += count
    this.#countsByLatency.set(bucket, (this.#countsByLatency.get(bucket) ?? 0) + count)
    if (outcome !== 'failed') return
    this.#lastError = `${result.code || ''} ${result.message ?? ''}`.trim().slice(0, errorLengthMax)
    this.#hasClientError ||= !isRetryable(result)
  }

  get results(): FloodResults {
    const sent = Math.round(this.sent)
    return {
      sent,
      ...roundToSum({ ...this.#counts, open: Math.max(0, this.open) }, sent),
      retries: Math.round(this.retries),
      skipped: Math.round(this.#skipped),
      watching: this.watching,
      latencyMs: this.#latencyMs(),
      ...(this.#lastError !== undefined && { lastError: this.#lastError }),
      ...(this.#limit !== undefined && { limit: this.#limit }),
      ...(this.#hasClientError && this.#counts.succeeded === 0 && { isInvalid: true })
    }
  }

  /** Uses the nearest-rank method. */
  #latencyMs(): FloodResults['latencyMs'] {
    if (this.#finished === 0) return null
    const buckets = Float64Array.from(this.#countsByLatency.keys()).sort()
    const percentile = (percent: number): number => {
      let rank = (percent * this.#finished) / 100
      for (const bucket of buckets) {
        rank -= this.#countsByLatency.get(bucket) as number
        if (rank <= 0) return bucket
      }
      return 0
    }
    return { p50: percentile(50), p99: percentile(99) }
  }
}

function outcomeOf(result: AttemptResult): 'succeeded' | 'rejected' | 'timedOut' | 'failed' {
  if (isSuccess(result)) return 'succeeded'
  if (result.code === 429) return 'rejected'
  return result.isTimeout === true ? 'timedOut' : 'failed'
}

/** The largest count takes the error of rounding, so a small one never falls between two reads. */
function roundToSum<Name extends string>(counts: Record<Name, number>, sum: number): Record<Name, number> {
  const names = Object.keys(counts) as Name[]
  const rounded = Object.fromEntries(names.map(name => [name, Math.round(counts[name])])) as Record<Name, number>
  const largest = names.reduce((a, b) => (counts[b] > counts[a] ? b : a))
  rounded[largest] += sum - names.reduce((total, name) => total + rounded[name], 0)
  return rounded
}
