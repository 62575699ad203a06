// KeyIndex: the keys of the objects under one prefix, by their value of one label or field, in the order of the keys.

import { addTo, firstPlace } from '../../../../runtime/std/index.js'
import type { Entry } from './entry.js'

export interface Indexed {
  readonly prefix: string
  readonly of: 'label' | 'field'
  readonly name: string
}

export class KeyIndex {
  /** It shows the objects as they were then. */
  revision = 0
  readonly #by: Indexed
  readonly #keys = new Map<string, string[]>()

  constructor(by: Indexed) {
    this.#by = by
  }

  isBy({ prefix, of, name }: Indexed): boolean {
    return this.#by.prefix === prefix && this.#by.of === of && this.#by.name === name
  }

  /** From that key on. */
  keys(value: string, from: string): readonly string[] {
    const keys = this.#keys.get(value) ?? []
    return keys.slice(placeOf(keys, from))
  }

  /** To fill it: in the order of the keys. */
  add(entry: Entry): void {
    const value = this.#valueOf(entry)
    if (value !== undefined) addTo(this.#keys, value, entry.key)
  }

  apply({ type, entry, prev }: { readonly type: string; readonly entry: Entry; readonly prev: Entry | undefined }): void {
    const { key } = entry
    if (!key.startsWith(this.#by.prefix)) return
    const old = prev && this.#valueOf(prev)
    const value = type === 'DELETED' ? undefined : this.#valueOf(entry)
    if (value === old) return
    if (old !== undefined) {
      const keys = this.#keys.get(old) as string[]
      keys.splice(placeOf(keys, key), 1)
      if (keys.length === 0) this.#keys.delete(old)
    }
    if (value === undefined) return
    const keys = this.#keys.get(value) ?? []
    keys.splice(placeOf(keys, key), 0, key)
    this.#keys.set(value, keys)
  }

  #valueOf(entry: Entry): string | undefined {
    const { of, name } = this.#by
    if (of === 'field') return entry.field(name)
    const { labels } = entry
    return labels !== undefined && Object.hasOwn(labels, name) ? labels[name] : undefined
  }
}

/** Of the first key that is not before that one. */
const placeOf = (keys: readonly string[], key: string): number => firstPlace(keys.length, at => (keys[at] as string) >= key)
