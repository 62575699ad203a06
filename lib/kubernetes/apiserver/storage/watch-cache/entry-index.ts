// Indexes the objects under one key prefix by the value of one label or field. Objects with the same value are sorted
// by key.

import { binarySearch, getOwn } from '../../../../runtime/std/index.js'
import type { CacheEntry } from './entry.js'

export interface IndexSpec {
  readonly prefix: string
  readonly of: 'label' | 'field'
  readonly name: string
}

export class EntryIndex {
  /** The revision whose state the index reflects. */
  revision = 0
  readonly #spec: IndexSpec
  readonly #entries = new Map<string, CacheEntry[]>()

  constructor(spec: IndexSpec) {
    this.#spec = spec
  }

  matchesSpec({ prefix, of, name }: IndexSpec): boolean {
    return this.#spec.prefix === prefix && this.#spec.of === of && this.#spec.name === name
  }

  /** Visits the entries that have the value, starting at key `from`, until the callback returns false. */
  visit(value: string, from: string, visit: (entry: CacheEntry) => boolean | undefined): void {
    const entries = this.#entries.get(value) ?? []
    for (let at = lowerBound(entries, from); at < entries.length; at++)
      if (visit(entries[at] as CacheEntry) === false) return
  }

  /** Adds an entry while the index is being built. Entries must be added in key order. */
  add(entry: CacheEntry): void {
    const value = this.#valueOf(entry)
    if (value !== undefined) this.#entries.getOrInsert(value, []).push(entry)
  }

  apply({
    type,
    entry,
    prev
  }: {
    readonly type: string
    readonly entry: CacheEntry
    readonly prev: CacheEntry | undefined
  }): void {
    const { key } = entry
    if (!key.startsWith(this.#spec.prefix)) return
    const old = prev && this.#valueOf(prev)
    const value = type === 'DELETED' ? undefined : this.#valueOf(entry)
    if (old !== undefined && old !== value) {
      const entries = this.#entries.get(old) as CacheEntry[]
      entries.splice(lowerBound(entries, key), 1)
      if (entries.length === 0) this.#entries.delete(old)
    }
    if (value === undefined) return
    const entries = this.#entries.getOrInsert(value, [])
    entries.splice(lowerBound(entries, key), old === value ? 1 : 0, entry)
  }

  #valueOf(entry: CacheEntry): string | undefined {
    const { of, name } = this.#spec
    if (of === 'field') return entry.field(name)
    return getOwn(entry.labels, name)
  }
}

const lowerBound = (entries: readonly CacheEntry[], key: string): number =>
  binarySearch(entries.length, at => (entries[at] as CacheEntry).key >= key)
