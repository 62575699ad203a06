// The keyspace holds the versions of every key and an ordered log of all changes. It corresponds to etcd's tree index
// and backend.
//
// A change adds a version and never modifies one, so a read at a given revision returns the same result until that
// revision is compacted. A key changes at most once per revision, because transactions with duplicate keys are
// rejected. The log orders the changes within a revision, so etcd's sub-revision number is not needed.
//
// Compaction at revision c retains all changes from c on. It also retains each key's latest version at or below c,
// unless that version is a deletion below c. As in etcd, a deletion at exactly c is retained because a watch from c
// must still see it.

import sortedBtree from 'sorted-btree'
import { unpackedValueBytesOf, ValueShrinker, valueBytesOf, withOwnValue } from './compress-values-in-memory.js'
import { unbounded } from './key.js'
import { isTombstone, type KeyValue, tombstone } from './key-value.js'
import { buildRangeResult, keysNeededFor, type RangeQuery, type RangeResult } from './range-query.js'

/** The approximate cost of a version in addition to its key and value, both in memory and in an etcd database. */
const versionOverheadBytes = 128
const bytesOf = (kv: KeyValue): number => versionOverheadBytes + kv.key.length + valueBytesOf(kv)
/** Returns a key's contribution to `liveBytes`. `valueBytes` is the unpacked length of its value. */
export const liveBytesOf = (key: string, valueBytes: number): number => versionOverheadBytes + key.length + valueBytes
const liveBytesOfVersion = (kv: KeyValue | undefined): number =>
  kv === undefined || isTombstone(kv) ? 0 : liveBytesOf(kv.key, unpackedValueBytesOf(kv))

/**
 * Up to this many bytes of recent changes are left unshrunk. The limit is small so that their Raft entries are freed
 * while still in the garbage collector's young generation.
 */
const recentBytesMax = 256 << 10
/** Shrinking this many bytes takes a few milliseconds. */
const shrinkBytesPerCallMax = 2 << 20

/**
 * Version lists shorter than this are copied instead of pushed to. A push reserves sixteen more slots, which most keys
 * never need and which would cost more than the rest of the key's data.
 */
const growInPlaceThreshold = 4
const none: readonly never[] = []

export class KeyHistory {
  readonly key: string
  /** The versions in revision order, including tombstones. */
  versions: readonly KeyValue[] = none

  constructor(key: string) {
    this.key = key
  }

  add(kv: KeyValue): void {
    const { versions } = this
    if (versions.length >= growInPlaceThreshold) (versions as KeyValue[]).push(kv)
    else this.versions = versions.length === 0 ? [kv] : versions.concat(kv)
  }

  /** Replaces the version that has the same revision as `kv`. */
  replace(kv: KeyValue): void {
    const versions = this.versions as KeyValue[]
    versions[lowerBound(versions, kv.modRevision)] = kv
  }

  /** Returns the version that is visible at `revision`, or undefined if the key did not exist then. */
  at(revision: number): KeyValue | undefined {
    const versions = this.versions
    let index = versions.length - 1
    if (index >= 0 && (versions[index] as KeyValue).modRevision > revision)
      index = lowerBound(versions, revision + 1) - 1
    const kv = index < 0 ? undefined : versions[index]
    return kv === undefined || isTombstone(kv) ? undefined : kv
  }
}

type KeyTree = InstanceType<typeof sortedBtree.default<string, KeyHistory>>

const compareKeys = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

export class Keyspace {
  readonly #byKey = new Map<string, KeyHistory>()
  readonly #sortedKeys: KeyTree = new sortedBtree.default<string, KeyHistory>(undefined, compareKeys)
  /**
   * The changes from the compaction revision on. `#logStart` counts the dropped changes, so that positions are stable
   * across compactions.
   */
  readonly #log: KeyValue[] = []
  #logStart = 0
  #logBytes = 0
  #bytes = 0
  #liveBytes = 0
  readonly #shrinker = new ValueShrinker()
  /** The position of the first change that is not shrunk. */
  #recentStart = 0
  #recentBytes = 0

  get keys(): number {
    return this.#byKey.size
  }
  /** The size of the values of all changes since the last compaction. */
  get logBytes(): number {
    return this.#logBytes
  }
  /** The size of all readable versions. For clients of etcd's API, the quota limits this size. */
  get bytes(): number {
    return this.#bytes
  }
  /** The size of the current versions, with packed values at their full length: readers unpack them. */
  get liveBytes(): number {
    return this.#liveBytes
  }
  get logEnd(): number {
    return this.#logStart + this.#log.length
  }

  changeAt(position: number): KeyValue {
    return this.#log[position - this.#logStart] as KeyValue
  }

  /** Returns the earliest revision such that the values of all changes from it on fit in `bytes`. */
  revisionWithin(bytes: number): number {
    let remainingBytes = bytes
    let at = this.#log.length
    while (at > 0 && remainingBytes >= 0) remainingBytes -= valueBytesOf(this.#log[--at] as KeyValue)
    const last = this.#log[remainingBytes < 0 ? at : at - 1]
    return last === undefined ? 0 : last.modRevision + 1
  }

  /** Returns all logged changes up to and including `revision`. */
  changesUpTo(revision: number): KeyValue[] {
    return this.#log.slice(0, lowerBound(this.#log, revision + 1))
  }

  /** The position of the first change at or after `revision`. */
  positionOf(revision: number): number {
    return this.#logStart + lowerBound(this.#log, revision)
  }

  history(key: string): KeyHistory | undefined {
    return this.#byKey.get(key)
  }

  current(key: string): KeyValue | undefined {
    const versions = this.#byKey.get(key)?.versions
    const kv = versions?.at(-1)
    return kv === undefined || kv.version === 0 ? undefined : kv
  }

  /** Returns the key's current contribution to `liveBytes`. */
  liveBytesAt(key: string): number {
    return liveBytesOfVersion(this.current(key))
  }

  put(key: string, value: Uint8Array, lease: number, modRevision: number): KeyValue {
    const history = this.#byKey.get(key) ?? this.#add(key)
    const versions = history.versions
    const previous = versions.at(-1)
    // A tombstone has version 0, so a recreated key starts at 1 again.
    const version = previous === undefined ? 1 : previous.version + 1
    const createRevision = previous === undefined || version === 1 ? modRevision : previous.createRevision
    const kv = { key: history.key, value, createRevision, modRevision, version, lease }
    this.#addVersion(history, kv)
    this.#log.push(kv)
    this.#logBytes += value.length
    this.#recentBytes += bytesOf(kv)
    return kv
  }

  /** The key must exist. */
  delete(key: string, modRevision: number): void {
    const history = this.#byKey.get(key) as KeyHistory
    const kv = tombstone(history.key, modRevision)
    this.#addVersion(history, kv)
    this.#log.push(kv)
  }

  /**
   * Appends a version from a snapshot to its key's history, and also to the change log if `inLog` is set. The value may
   * be a view into a larger buffer.
   */
  restore(stored: KeyValue, inLog: boolean): void {
    const kv = this.#shrinker.shrink(stored)
    const history = this.#byKey.get(kv.key) ?? this.#add(kv.key)
    this.#addVersion(history, kv)
    if (!inLog) return
    this.#log.push(kv)
    this.#logBytes += stored.value.length
    this.#recentStart = this.logEnd
  }

  /**
   * Shrinks the recent changes once they exceed `recentBytesMax`. It is best called after watchers have received them.
   * Returns true if work remains for another call.
   */
  shrink(): boolean {
    if (this.#recentBytes <= recentBytesMax) return false
    let at = Math.max(0, this.#recentStart - this.#logStart)
    let bytes = 0
    for (; at < this.#log.length && bytes < shrinkBytesPerCallMax; at++) {
      const kv = this.#log[at] as KeyValue
      const shrunk = this.#shrinker.shrink(kv)
      this.#log[at] = shrunk
      this.#byKey.get(kv.key)?.replace(shrunk)
      bytes += bytesOf(kv)
    }
    this.#recentStart = this.#logStart + at
    if (at === this.#log.length) this.#recentBytes = 0
    return this.#recentBytes > 0
  }

  /** Visits every key in the range in order, including deleted keys that have not been compacted yet. */
  visit(
    range: { readonly key: string; readonly end?: string | undefined },
    visitor: (history: KeyHistory) => void
  ): void {
    const { key, end } = range
    if (end === undefined || end === '') {
      const history = this.#byKey.get(key)
      if (history !== undefined) visitor(history)
      return
    }
    const isUnbounded = end === unbounded
    const high = isUnbounded ? this.#sortedKeys.maxKey() : end
    if (high === undefined || high < key) return
    this.#sortedKeys.forRange(key, high, isUnbounded, (_key, history) => visitor(history))
  }

  range(query: RangeQuery, revision: number): RangeResult {
    const kvs: KeyValue[] = []
    const needed = keysNeededFor(query)
    let count = 0
    this.visit(query, history => {
      const kv = history.at(revision)
      if (kv === undefined) return
      if (count < needed) kvs.push(kv)
      count++
    })
    return buildRangeResult(query, kvs, count)
  }

  /**
   * The cost is proportional to the number of changes since the previous compaction, not to the size of the keyspace.
   */
  compact(revision: number): void {
    const end = lowerBound(this.#log, revision + 1)
    for (let at = 0; at < end; at++) this.#trim((this.#log[at] as KeyValue).key, revision)
    const droppedCount = lowerBound(this.#log, revision)
    for (const kv of this.#log.splice(0, droppedCount)) this.#logBytes -= valueBytesOf(kv)
    this.#logStart += droppedCount
  }

  #trim(key: string, revision: number): void {
    const history = this.#byKey.get(key)
    if (history === undefined) return
    const { versions } = history
    const index = lowerBound(versions, revision + 1) - 1
    const latest = index < 0 ? undefined : versions[index]
    if (latest === undefined) return
    const obsoleteCount = isTombstone(latest) && latest.modRevision < revision ? index + 1 : index
    for (let at = 0; at < obsoleteCount; at++) this.#bytes -= bytesOf(versions[at] as KeyValue)
    if (obsoleteCount === versions.length) {
      this.#byKey.delete(key)
      this.#sortedKeys.delete(key)
      return
    }
    // A version that leaves the change log gets its own copy of its value, so that it does not keep its Raft entry
    // alive.
    const first = latest.modRevision < revision && !isTombstone(latest) ? withOwnValue(latest) : latest
    // This method runs once per change, so the key may already be trimmed.
    if (obsoleteCount === 0 && first === latest) return
    const retained = versions.slice(obsoleteCount)
    if (first !== latest) retained[0] = first
    history.versions = retained
  }

  #addVersion(history: KeyHistory, kv: KeyValue): void {
    this.#bytes += bytesOf(kv)
    this.#liveBytes += liveBytesOfVersion(kv) - liveBytesOfVersion(history.versions.at(-1))
    history.add(kv)
  }

  #add(key: string): KeyHistory {
    const history = new KeyHistory(key)
    this.#byKey.set(key, history)
    this.#sortedKeys.set(key, history)
    return history
  }
}

/** Returns the index of the first version whose revision is at least `revision`. `kvs` must be sorted by revision. */
export function lowerBound(kvs: readonly KeyValue[], revision: number): number {
  let low = 0
  let high = kvs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((kvs[middle] as KeyValue).modRevision < revision) low = middle + 1
    else high = middle
  }
  return low
}
