// Follows a running cluster's dashboard stream while a fault is being reported, and reconnects after an interruption.
// It starts from a snapshot, so its cost does not depend on the cluster's age.

import { get, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { FaultImpactTracker } from '../../../lib/observability/history/story/index.js'
import { LagTracker, lagMsMax, StreamReader } from '../../../lib/tools/dashboard/stream/index.js'
import { lagLine } from '../../format/fault-report.js'

const retryMs = 200

export class StreamFollower {
  aftermath = new FaultImpactTracker()
  /** Why the stream is failing; empty while it works. */
  failure = ''
  readonly #stopping = new AbortController()
  readonly #lag = new LagTracker()
  #cursor = ''
  #sinceUs: number | undefined
  #wasLagging = false

  /** `sinceUs` is the trace time to start from; the default is now. */
  constructor(dashboardUrl: string, sinceUs?: number) {
    this.#sinceUs = sinceUs
    void this.#follow(dashboardUrl)
  }

  /** The trace time up to which all state has arrived. Undefined while the snapshot is loading. */
  get receivedUntilUs(): number | undefined {
    return this.#lag.untilUs
  }

  get lagMs(): number | undefined {
    return this.#lag.msAt(performance.now())
  }

  /** Returns a warning when the stream starts to lag, and again with the final verdict if it still lags. */
  lagLines(isLast: boolean): string[] {
    const { lagMs = 0 } = this
    const isDue = isLast || !this.#wasLagging
    this.#wasLagging = lagMs > lagMsMax
    return this.#wasLagging && isDue ? [lagLine(lagMs)] : []
  }

  stop(): void {
    this.#stopping.abort()
  }

  async #follow(dashboardUrl: string): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const url = new URL(
        `stream?since=${this.#sinceUs ?? 'now'}&after=${encodeURIComponent(this.#cursor)}`,
        dashboardUrl
      )
      await this.#read(url, signal).catch((error: Error) => {
        this.failure = error.message
      })
      await sleep(retryMs, undefined, { signal }).catch(() => undefined)
    }
  }

  async #read(url: URL, signal: AbortSignal): Promise<void> {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get(url, { signal, agent: false }, resolve).on('error', reject)
    )
    response.setEncoding('utf8')
    if (response.statusCode !== 200) throw new Error((await response.toArray()).join('').trim())
    this.failure = ''
    const reader = new StreamReader()
    for await (const text of response as AsyncIterable<string>) {
      for (const batch of reader.take(text)) {
        const { records, mark, isAnew, sinceUs } = batch
        if (isAnew) {
          this.aftermath = new FaultImpactTracker()
          this.aftermath.history.startAt(sinceUs ?? 0)
          this.#sinceUs ??= sinceUs
        }
        this.aftermath.add(records)
        this.#lag.handleMark(batch, performance.now())
        this.#cursor = mark
      }
    }
  }
}
