// Records in the cluster's history that a lossy link has dropped a message. A request that fails on such a link is
// attributed to the link only if something was dropped.

import type { HistoryEntry } from '../trace/index.js'
import type { Envelope } from './envelope.js'

/** Further drops between the same two actors are not recorded for this long. */
const intervalMs = 1_000
const pairsMax = 4_096

export class DropHistory {
  readonly #record: (address: string, entry: HistoryEntry) => void
  readonly #recordedMs = new Map<string, number>()

  constructor(record: (address: string, entry: HistoryEntry) => void) {
    this.#record = record
  }

  add({ from, to }: Envelope, nowMs: number): void {
    const pair = `${from}>${to}`
    if (nowMs - (this.#recordedMs.get(pair) ?? Number.NEGATIVE_INFINITY) < intervalMs) return
    if (this.#recordedMs.size >= pairsMax) this.#recordedMs.clear()
    this.#recordedMs.set(pair, nowMs)
    this.#record(from, { type: 'drop', to })
  }
}
