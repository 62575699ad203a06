// Follows a running cluster's dashboard stream while a fault is being reported, and reconnects after an interruption.
// It starts from a snapshot, so its cost does not depend on the cluster's age.

import { get, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { Lag, lagMsMax, StreamReader } from '../../../lib/dashboard/stream/index.js'
import { Aftermath } from '../../../lib/dashboard/views/index.js'
import { lagLine } from '../../format/story.js'

const retryMs = 200

export class Follower {
  aftermath = new Aftermath()
  /** Why the stream is failing; empty while it works. */
  failure = ''
  readonly #stopping = new AbortController()
  readonly #lag = new Lag()
  #mark = ''
  #sinceUs: number | undefined
  #wasLagging = false

  /** `sinceUs` is the trace time to start from; the default is now. */
  constructor(page: string, sinceUs?: number) {
    this.#sinceUs = sinceUs
    void this.#follow(page)
  }

  /** The trace time up to which all state has arrived. Undefined while the snapshot is loading. */
  get knownUs(): number | undefined {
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

  async #follow(page: string): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const url = new URL(`stream?since=${this.#sinceUs ?? 'now'}&after=${encodeURIComponent(this.#mark)}`, page)
      await this.#read(url, signal).catch((error: Error) => {
        this.failure = error.message
      })
      await sleep(retryMs, undefined, { signal }).catch(() => undefined)
    }
  }

  async #read(url: URL, signal: AbortSignal): Promise<void> {
    const answer = await new Promise<IncomingMessage>((resolve, reject) => get(url, { signal, agent: false }, resolve).on('error', reject))
    answer.setEncoding('utf8')
    if (answer.statusCode !== 200) throw new Error((await answer.toArray()).join('').trim())
    this.failure = ''
    const reader = new StreamReader()
    for await (const text of answer as AsyncIterable<string>) {
      for (const whole of reader.take(text)) {
        const { records, mark, isAnew, sinceUs } = whole
        if (isAnew) {
          this.aftermath = new Aftermath()
          this.aftermath.chronicle.startAt(sinceUs ?? 0)
          this.#sinceUs ??= sinceUs
        }
        this.aftermath.add(records)
        this.#lag.take(whole, performance.now())
        this.#mark = mark
      }
    }
  }
}
