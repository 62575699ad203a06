// A map from keys to their versions in time order. Each version is valid until the next one.

import { binarySearch } from '../../../runtime/std/index.js'

interface Timed {
  readonly atUs: number
}

export class VersionedMap<T extends Timed> {
  readonly #versionsByKey = new Map<string, T[]>()
  /** An index by key prefix, such as `pods/`, built on demand. It avoids scanning all Events to find a few nodes. */
  readonly #groups = new Map<string, Map<string, T[]>>()
  #lastUs = Number.NEGATIVE_INFINITY
  #size = 0

  /** The number of versions across all keys. */
  get size(): number {
    return this.#size
  }

  get keyCount(): number {
    return this.#versionsByKey.size
  }

  copy(): VersionedMap<T> {
    const copy = new VersionedMap<T>()
    for (const [key, versions] of this.#versionsByKey) copy.#addKey(key, [...versions])
    copy.#lastUs = this.#lastUs
    copy.#size = this.#size
    return copy
  }

  set(key: string, version: T): void {
    const versions = this.#versionsByKey.get(key)
    if (versions === undefined) this.#addKey(key, [version])
    else versions.splice(countUpTo(versions, version.atUs), 0, version)
    this.#lastUs = Math.max(this.#lastUs, version.atUs)
    this.#size++
  }

  /** Returns the version that was valid at this time, or undefined if the key did not exist yet. */
  at(key: string, us: number): T | undefined {
    const versions = this.#versionsByKey.get(key)
    return versions?.[countUpTo(versions, us) - 1]
  }

  /** Returns the version of each key at this time, in the order in which the keys were added. */
  allAt(us: number, prefix = ''): T[] {
    const found: T[] = []
    for (const [key, versions] of this.#groupOf(prefix)) {
      if (!key.startsWith(prefix)) continue
      const version = us >= this.#lastUs ? versions.at(-1) : versions[countUpTo(versions, us) - 1]
      if (version !== undefined) found.push(version)
    }
    return found
  }

  /** Returns all versions of a key, oldest first. */
  versionsOf(key: string): readonly T[] {
    return this.#versionsByKey.get(key) ?? []
  }

  keys(): IterableIterator<string> {
    return this.#versionsByKey.keys()
  }

  /** Discards all versions after this time. */
  truncate(us: number): void {
    for (const [key, versions] of this.#versionsByKey) {
      this.#size -= versions.length - countUpTo(versions, us)
      versions.length = countUpTo(versions, us)
      if (versions.length === 0) this.#deleteKey(key)
    }
    this.#lastUs = Math.min(this.#lastUs, us)
  }

  /**
   * Discards the versions that were superseded by this time. A key is removed entirely if its last version is no later
   * than this time and satisfies `isTombstone`.
   */
  compact(us: number, isTombstone: (version: T) => boolean): void {
    for (const [key, versions] of this.#versionsByKey) {
      this.#size -= versions.splice(0, countUpTo(versions, us) - 1).length
      if (versions.length !== 1 || !isTombstone(versions[0] as T) || (versions[0] as T).atUs > us) continue
      this.#deleteKey(key)
      this.#size--
    }
  }

  #addKey(key: string, versions: T[]): void {
    this.#versionsByKey.set(key, versions)
    this.#groups.get(keyPrefixOf(key))?.set(key, versions)
  }

  #deleteKey(key: string): void {
    this.#versionsByKey.delete(key)
    this.#groups.get(keyPrefixOf(key))?.delete(key)
  }

  #groupOf(prefix: string): ReadonlyMap<string, T[]> {
    const name = keyPrefixOf(prefix)
    if (name === '') return this.#versionsByKey
    return this.#groups.getOrInsertComputed(
      name,
      () => new Map([...this.#versionsByKey].filter(([key]) => key.startsWith(name)))
    )
  }
}

const keyPrefixOf = (key: string): string => key.slice(0, key.indexOf('/') + 1)

/** Returns the number of items at or before this time, which is also the index of the first later item. */
export function countUpTo(sorted: readonly Timed[], us: number): number {
  const { length } = sorted
  return length === 0 || (sorted[length - 1] as Timed).atUs <= us
    ? length
    : binarySearch(length, index => (sorted[index] as Timed).atUs > us)
}
