// Indexes the objects under one key prefix by the value of one label or field. Objects with the same value are sorted by key.

import { addTo, firstPlace, getOwn } from '../../../../runtime/std/index.js'
import type { Entry } from './entry.js'

export interface Indexed {
  readonly prefix: string
  readonly of: 'label' | 'field'
  readonly name: string
}

export class EntryIndex {
  /** The revision whose state the index reflects. */
  revision = 0
  readonly #by: Indexed
  readonly #entries = new Map<string, Entry[]>()

  constructor(by: Indexed) {
    this.#by = by
  }

  isBy({ prefix, of, name }: Indexed): boolean {
    return this.#by.prefix === prefix && this.#by.of === of && this.#by.name === name
  }

  /** Visits the entries that have the value, starting at key `from`, until the callback returns false. */
  visit(value: string, from: string, visit: (entry: Entry) => boolean | undefined): void {
    const entries = this.#entries.get(value) ?? []
    for (let at = placeOf(entries, from); at < entries.length; at++) if (visit(entries[at] as Entry) === false) return
  }

  /** Adds an entry while the index is being built. Entries must be added in key order. */
  add(entry: Entry): void {
    const value = this.#valueOf(entry)
    if (value !== undefined) addTo(this.#entries, value, entry)
  }

  apply({ type, entry, prev }: { readonly type: string; readonly entry: Entry; readonly prev: Entry | undefined }): void {
    const { key } = entry
    if (!key.startsWith(this.#by.prefix)) return
    const old = prev && this.#valueOf(prev)
    const value = type === 'DELETED' ? undefined : this.#valueOf(entry)
    if (old !== undefined && old !== value) {
      const entries = this.#entries.get(old) as Entry[]
      entries.splice(placeOf(entries, key), 1)
      if (entries.length === 0) this.#entries.delete(old)
    }
    if (value === undefined) return
    const entries = this.#entries.get(value) ?? []
    entries.splice(placeOf(entries, key), old === value ? 1 : 0, entry)
    this.#entries.set(value, entries)
  }

  #valueOf(entry: Entry): string | undefined {
    const { of, name } = this.#by
    if (of === 'field') return entry.field(name)
    return getOwn(entry.labels, name)
  }
}

const placeOf = (entries: readonly Entry[], key: string): number => firstPlace(entries.length, at => (entries[at] as Entry).key >= key)
