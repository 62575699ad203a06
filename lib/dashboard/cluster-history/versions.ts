// A map from keys to their versions in time order. Each version is valid until the next one.

import { firstPlace } from '../../runtime/std/index.js'

interface Timed {
  readonly atUs: number
}

export class Versions<T extends Timed> {
  readonly #all = new Map<string, T[]>()
  /** An index by key prefix, such as `pods/`, built on demand. It avoids scanning all Events to find a few nodes. */
  readonly #groups = new Map<string, Map<string, T[]>>()
  #lastUs = Number.NEGATIVE_INFINITY
  #size = 0

  /** The number of versions across all keys. */
  get size(): number {
    return this.#size
  }

  get things(): number {
    return this.#all.size
  }

  set(key: string, version: T): void {
    const versions = this.#all.get(key)
    if (versions === undefined) this.#begin(key, [version])
    else versions.splice(after(versions, version.atUs), 0, version)
    this.#lastUs = Math.max(this.#lastUs, version.atUs)
    this.#size++
  }

  /** Returns the version that was valid at this time, or undefined if the key did not exist yet. */
  at(key: string, us: number): T | undefined {
    const versions = this.#all.get(key)
    return versions?.[after(versions, us) - 1]
  }

  /** Returns the version of each key at this time, in the order in which the keys were added. */
  allAt(us: number, prefix = ''): T[] {
    const found: T[] = []
    for (const [key, versions] of this.#groupOf(prefix)) {
      if (!key.startsWith(prefix)) continue
      const version = us >= this.#lastUs ? versions.at(-1) : versions[after(versions, us) - 1]
      if (version !== undefined) found.push(version)
    }
    return found
  }

  /** Returns all versions of a key, oldest first. */
  of(key: string): readonly T[] {
    return this.#all.get(key) ?? []
  }

  keys(): IterableIterator<string> {
    return this.#all.keys()
  }

  /** Discards all versions after this time. */
  truncate(us: number): void {
    for (const [key, versions] of this.#all) {
      this.#size -= versions.length - after(versions, us)
      versions.length = after(versions, us)
      if (versions.length === 0) this.#end(key)
    }
    this.#lastUs = Math.min(this.#lastUs, us)
  }

  /**
   * Discards the versions that were superseded by this time. A key is removed entirely if its last version is no later
   * than this time and satisfies `isOver`.
   */
  forget(us: number, isOver: (version: T) => boolean): void {
    for (const [key, versions] of this.#all) {
      this.#size -= versions.splice(0, after(versions, us) - 1).length
      if (versions.length !== 1 || !isOver(versions[0] as T) || (versions[0] as T).atUs > us) continue
      this.#end(key)
      this.#size--
    }
  }

  #begin(key: string, versions: T[]): void {
    this.#all.set(key, versions)
    this.#groups.get(groupIn(key))?.set(key, versions)
  }

  #end(key: string): void {
    this.#all.delete(key)
    this.#groups.get(groupIn(key))?.delete(key)
  }

  #groupOf(prefix: string): ReadonlyMap<string, T[]> {
    const name = groupIn(prefix)
    if (name === '') return this.#all
    let group = this.#groups.get(name)
    if (group === undefined) {
      group = new Map([...this.#all].filter(([key]) => key.startsWith(name)))
      this.#groups.set(name, group)
    }
    return group
  }
}

const groupIn = (key: string): string => key.slice(0, key.indexOf('/') + 1)

/** Returns the number of items at or before this time, which is also the index of the first later item. */
export function after(sorted: readonly Timed[], us: number): number {
  const { length } = sorted
  return length === 0 || (sorted[length - 1] as Timed).atUs <= us ? length : firstPlace(length, at => (sorted[at] as Timed).atUs > us)
}
