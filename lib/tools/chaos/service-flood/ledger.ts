// Counts the calls of a flow by their results, and holds those that wait for a retry. Counts can have fractions.

import {
  type AttemptResult,
  backoffMsMax,
  type FloodClients,
  FloodMeter,
  Tally
} from '../../../kubernetes/flood/index.js'

/** Calls that have had the same number of attempts before, which took this long on average. */
interface Attempts {
  readonly earlier: number
  readonly calls: number
  readonly elapsedMs: number
}

/** The calls that leave in one step. Each destination gets a share of them all. */
export type Batch = readonly Attempts[]

interface Failed extends Attempts {
  readonly result: AttemptResult
}

/** The back-off's jitter spreads these calls evenly over a period. */
interface Retry {
  failed: Failed
  readonly failedAtMs: number
  fromMs: number
  readonly untilMs: number
}

export const results = {
  succeeded: { code: 200 },
  refused: { code: 0, message: 'connection refused' },
  reset: { code: 0, message: 'connection reset' },
  timedOut: { code: 0, isTimeout: true }
} as const satisfies Record<string, AttemptResult>

/** Shares of shares would otherwise be retried for ever. */
const negligibleCalls = 1e-6

export const callsIn = (batch: Batch): number => batch.reduce((sum, { calls }) => sum + calls, 0)

export class Ledger {
  readonly tally = new Tally()
  readonly meter: FloodMeter
  readonly #clients: FloodClients
  readonly #destination: { readonly host: string; readonly method: string }
  #failures: Failed[] = []
  #retries: Retry[] = []

  constructor(clients: FloodClients, host: string) {
    this.#clients = clients
    this.#destination = { host, method: 'GET' }
    this.meter = new FloodMeter(clients.id)
  }

  /** Returns the new calls together with the retries that are due. */
  send(calls: number, nowMs: number): Batch {
    this.tally.sent += calls
    const due = this.#retries.flatMap(retry => (retry.fromMs <= nowMs ? takeDue(retry, nowMs) : []))
    this.#retries = this.#retries.filter(({ untilMs }) => untilMs > nowMs)
    this.tally.retries += callsIn(due)
    return [...(calls > 0 ? [{ earlier: 0, calls, elapsedMs: 0 }] : []), ...merge(due, ({ earlier }) => earlier)]
  }

  /** Refuses this share of each attempt. Returns the batch together with the retries that follow at once. */
  refuse(batch: Batch, share: number): Batch {
    const { retries, backoffMs } = this.#clients
    if (share === 0 || backoffMs !== undefined || retries === 0) {
      this.settle(batch, share, results.refused, 0)
      return batch
    }
    const all: Attempts[] = []
    let repeated: Attempts[] = []
    for (let earlier = 0; earlier <= retries; earlier++) {
      const [attempts] = merge([...repeated, ...batch.filter(each => each.earlier === earlier)], () => 0)
      repeated = []
      if (attempts === undefined) continue
      all.push(attempts)
      const calls = attempts.calls * share
      this.meter.observe(this.#destination, results.refused, 0, earlier > 0, calls)
      if (earlier === retries || calls < negligibleCalls) this.tally.finish(results.refused, attempts.elapsedMs, calls)
      else repeated = [{ ...attempts, earlier: earlier + 1, calls }]
      this.tally.retries += callsIn(repeated)
    }
    return all
  }

  settle(batch: Batch, share: number, result: AttemptResult, tookMs: number): void {
    if (share === 0) return
    for (const { earlier, ...attempts } of batch) {
      const calls = attempts.calls * share
      const elapsedMs = attempts.elapsedMs + tookMs
      this.meter.observe(this.#destination, result, tookMs, earlier > 0, calls)
      const isLast = result === results.succeeded || earlier === this.#clients.retries || calls < negligibleCalls
      if (isLast) this.tally.finish(result, elapsedMs, calls)
      else this.#failures.push({ earlier, calls, elapsedMs, result })
    }
  }

  /** Takes back calls that could not be sent. */
  skip(batch: Batch, share: number, limit: string): void {
    this.tally.sent -= callsIn(batch) * share
    this.tally.skip(limit, callsIn(batch) * share)
  }

  /** Schedules the retries of the calls that have failed since the last time. */
  scheduleRetries(nowMs: number): void {
    const { backoffMs = 0 } = this.#clients
    for (const failed of merge(this.#failures, ({ earlier, result }) => `${earlier} ${result.message}`)) {
      const waitMs = Math.min(backoffMs * 2 ** failed.earlier, Math.max(backoffMs, backoffMsMax))
      this.#retries.push({ failed, failedAtMs: nowMs, fromMs: nowMs + waitMs, untilMs: nowMs + 2 * waitMs })
    }
    this.#failures = []
  }

  /** Counts the calls that wait for a retry by their last attempt. */
  giveUp(): void {
    for (const { result, elapsedMs, calls } of [...this.#failures, ...this.#retries.map(({ failed }) => failed)])
      this.tally.finish(result, elapsedMs, calls)
    this.#failures = []
    this.#retries = []
  }
}

function takeDue(retry: Retry, nowMs: number): Attempts {
  const { failed, failedAtMs, fromMs, untilMs } = retry
  const calls = untilMs <= nowMs ? failed.calls : (failed.calls * (nowMs - fromMs)) / (untilMs - fromMs)
  const waitedMs = (fromMs + Math.min(nowMs, untilMs)) / 2 - failedAtMs
  retry.failed = { ...failed, calls: failed.calls - calls }
  retry.fromMs = nowMs
  return { earlier: failed.earlier + 1, calls, elapsedMs: failed.elapsedMs + waitedMs }
}

function merge<T extends Attempts>(all: readonly T[], keyOf: (attempts: T) => number | string): T[] {
  const groups = Map.groupBy(
    all.filter(({ calls }) => calls > 0),
    keyOf
  )
  return [...groups.values()].map(group => {
    const calls = callsIn(group)
    const elapsedMs = group.reduce((sum, each) => sum + each.calls * each.elapsedMs, 0) / calls
    return { ...(group[0] as T), calls, elapsedMs }
  })
}
