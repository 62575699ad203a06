// Keeps the entries that say who changed what and why, in the order in which they were recorded.
//
// They outlast the other records of a trace, because a cause can be much older than its effect. As in a running
// cluster, each tier has its own limit, so that heartbeats cannot push out changes, and changes cannot push out faults.

import type { HistoryEntry, HistoryRecord, HistoryTier } from '../../../runtime/trace/index.js'
import { History } from '../why/index.js'

/** After an eviction, each tier still holds more than that of a running cluster. */
export const entriesMax: Readonly<Record<HistoryTier, number>> = { faults: 8_000, changes: 160_000, routine: 20_000 }
const evictionFraction = 0.25

export function tierOf(entry: HistoryEntry): HistoryTier {
  if (entry.type === 'fault' || entry.type === 'action' || entry.type === 'restore') return 'faults'
  if (entry.type === 'stall' || entry.type === 'drop') return 'routine'
  if (entry.type !== 'write') return 'changes'
  const isRenewal = entry.resource === 'leases' && entry.changes.length === 0
  return isRenewal || entry.resource === 'events' ? 'routine' : 'changes'
}

export class RecordedCauses {
  /** This is false once an entry has been evicted that is not routine. */
  isComplete = true
  #records: HistoryRecord[] = []
  #counts = { faults: 0, changes: 0, routine: 0 }
  #lastUs = 0
  /** The index is built at the first question. It then grows with the records, until some of them are discarded. */
  #index: History | undefined

  get records(): readonly HistoryRecord[] {
    return this.#records
  }

  add(record: HistoryRecord): void {
    const tier = tierOf(record.entry)
    this.#append(record, tier)
    if (this.#counts[tier] <= entriesMax[tier]) return
    this.isComplete &&= tier === 'routine'
    let evicted = 0
    this.#keep(({ entry }) => tierOf(entry) !== tier || ++evicted > entriesMax[tier] * evictionFraction)
  }

  /** Discards the entries after this time. */
  truncate(us: number): void {
    this.#keep(({ atUs }) => atUs <= us)
  }

  /** Returns the history as it was at a moment. The default is all of it. */
  at(us = Number.POSITIVE_INFINITY): History {
    if (us < this.#lastUs) return new History(this.#records.filter(({ atUs }) => atUs <= us))
    this.#index ??= new History(this.#records)
    return this.#index
  }

  #append(record: HistoryRecord, tier: HistoryTier): void {
    this.#records.push(record)
    this.#counts[tier]++
    this.#lastUs = Math.max(this.#lastUs, record.atUs)
    this.#index?.append(record)
  }

  #keep(isKept: (record: HistoryRecord) => boolean): void {
    const kept = this.#records.filter(isKept)
    this.#records = []
    this.#counts = { faults: 0, changes: 0, routine: 0 }
    this.#lastUs = 0
    this.#index = undefined
    for (const record of kept) this.#append(record, tierOf(record.entry))
  }
}
