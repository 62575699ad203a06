// Follower: reads what a running cluster tells its page, for as long as a story is told. It comes back after an interruption.

import { get, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { StreamReader } from '../../../lib/page/stream/index.js'
import { Aftermath } from '../../../lib/page/views/index.js'

const retryMs = 200

export class Follower {
  aftermath = new Aftermath()
  /** Why the stream does not come; empty while it does. */
  failure = ''
  readonly #stopping = new AbortController()
  #mark = ''

  constructor(page: string) {
    void this.#follow(page)
  }

  stop(): void {
    this.#stopping.abort()
  }

  async #follow(page: string): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      await this.#read(new URL(`stream?after=${encodeURIComponent(this.#mark)}`, page), signal).catch((error: Error) => {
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
      for (const { records, mark, isAnew } of reader.take(text)) {
        if (isAnew) this.aftermath = new Aftermath()
        this.aftermath.add(records)
        this.#mark = mark
      }
    }
  }
}
