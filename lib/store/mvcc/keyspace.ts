// Keyspace: every key's versions, and the log of all changes in their order. What etcd keeps in its tree index and backend.
//
// Guarantee: a revision that was not compacted reads the same for ever. A change never touches a version, it adds one.
// Within one revision a key changes at most once (transactions with duplicate keys are refused), so the order of the changes of
// one revision, etcd's sub-revision, is their order in the log and needs no number.
// After compaction at c: of each key the latest version at or below c, unless it is a delete below c; and all changes from c on.
// etcd keeps a delete at c too, since a watch from c must still see it.

import sortedBtree from 'sorted-btree'
import { unbounded } from './key.js'
import { isTombstone, type KeyValue, tombstone } from './key-value.js'
import { answerOf, countNeeded, type RangeQuery, type RangeResult } from './range-query.js'
import { Shrinker, unpackedValueBytesOf, valueBytesOf, withOwnValue } from './shrinker.js'

/** What a version costs beside its key and value: about what it takes in memory, and in a database of etcd. */
const versionBytes = 128
const bytesOf = (kv: KeyValue): number => versionBytes + kv.key.length + valueBytesOf(kv)
/** What a key adds to `liveBytes`. `valueBytes`: the length of its value when it is unpacked. */
export const liveBytesOf = (key: string, valueBytes: number): number => versionBytes + key.length + valueBytes
const liveBytesOfVersion = (kv: KeyValue | undefined): number =>
  kv === undefined || isTombstone(kv) ? 0 : liveBytesOf(kv.key, unpackedValueBytesOf(kv))

/** So much of the newest changes stays as it came. Little, so that the entries they came in are still young when they become garbage. */
const recentBytesMax = 256 << 10
/** Limit per call, which takes a few milliseconds. */
const shrunkBytesMax = 2 << 20

/** A list that grows has room for sixteen more, which most keys never need: it takes more than all else that is kept of a key. */
const growingFrom = 4
const none: readonly never[] = []

export class KeyHistory {
  readonly key: string
  /** Ascending by revision, deletes included. */
  versions: readonly KeyValue[] = none

  constructor(key: string) {
    this.key = key
  }

  add(kv: KeyValue): void {
    const { versions } = this
    if (versions.length >= growingFrom) (versions as KeyValue[]).push(kv)
    else this.versions = versions.length === 0 ? [kv] : versions.concat(kv)
  }

  /** Puts a version in the place of the one of its revision. */
  replace(kv: KeyValue): void {
    const versions = this.versions as KeyValue[]
    versions[lowerBound(versions, kv.modRevision)] = kv
  }

  /** The version to be seen at `revision`. */
  at(revision: number): KeyValue | undefined {
    const versions = this.versions
    let place = versions.length - 1
    if (place >= 0 && (versions[place] as KeyValue).modRevision > revision) place = lowerBound(versions, revision + 1) - 1
    const kv = place < 0 ? undefined : versions[place]
    return kv === undefined || isTombstone(kv) ? undefined : kv
  }
}

type Order = InstanceType<typeof sortedBtree.default<string, KeyHistory>>

const compareKeys = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

export class Keyspace {
  readonly #points = new Map<string, KeyHistory>()
  readonly #order: Order = new sortedBtree.default<string, KeyHistory>(undefined, compareKeys)
  /** Changes from the compacted revision on; `#logStart` counts those before, so that a position stays what it is. */
  readonly #log: KeyValue[] = []
  #logStart = 0
  #logBytes = 0
  #bytes = 0
  #liveBytes = 0
  readonly #shrinker = new Shrinker()
  /** The position of the first change that is not shrunk. */
  #recentStart = 0
  #recentBytes = 0

  get keys(): number {
    return this.#points.size
  }
  /** The size of the values of all changes since the last compaction. */
  get logBytes(): number {
    return this.#logBytes
  }
  /** The size of all readable versions. The quota limits this. */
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

  change(position: number): KeyValue {
    return this.#log[position - this.#logStart] as KeyValue
  }

  /** The first revision from which on all changes together have at most that many bytes of values. */
  revisionWithin(bytes: number): number {
    let left = bytes
    let at = this.#log.length
    while (at > 0 && left >= 0) left -= valueBytesOf(this.#log[--at] as KeyValue)
    const last = this.#log[left < 0 ? at : at - 1]
    return last === undefined ? 0 : last.modRevision + 1
  }

  /** All changes of the log up to `revision`. */
  changes(revision: number): KeyValue[] {
    return this.#log.slice(0, lowerBound(this.#log, revision + 1))
  }

  /** The position of the first change at or after `revision`. */
  positionOf(revision: number): number {
    return this.#logStart + lowerBound(this.#log, revision)
  }

  history(key: string): KeyHistory | undefined {
    return this.#points.get(key)
  }

  current(key: string): KeyValue | undefined {
    const versions = this.#points.get(key)?.versions
    const kv = versions?.at(-1)
    return kv === undefined || kv.version === 0 ? undefined : kv
  }

  /** What that key adds to `liveBytes` now. */
  liveBytesAt(key: string): number {
    return liveBytesOfVersion(this.current(key))
  }

  put(key: string, value: Uint8Array, lease: number, modRevision: number): KeyValue {
    const history = this.#points.get(key) ?? this.#add(key)
    const versions = history.versions
    const before = versions.at(-1)
    const version = before === undefined ? 1 : before.version + 1 // A delete has version 0.
    const createRevision = before === undefined || version === 1 ? modRevision : before.createRevision
    const kv = { key: history.key, value, createRevision, modRevision, version, lease }
    this.#addVersion(history, kv)
    this.#log.push(kv)
    this.#logBytes += value.length
    this.#recentBytes += bytesOf(kv)
    return kv
  }

  /** The key must exist. */
  delete(key: string, modRevision: number): void {
    const history = this.#points.get(key) as KeyHistory
    const kv = tombstone(history.key, modRevision)
    this.#addVersion(history, kv)
    this.#log.push(kv)
  }

  /** Adds a version as it was, after all others of its key. `inLog` says whether it belongs to the changes. Its value may be a view. */
  restore(read: KeyValue, inLog: boolean): void {
    const kv = this.#shrinker.shrunk(read)
    const history = this.#points.get(kv.key) ?? this.#add(kv.key)
    this.#addVersion(history, kv)
    if (!inLog) return
    this.#log.push(kv)
    this.#logBytes += read.value.length
    this.#recentStart = this.logEnd
  }

  /** Shrinks the newest changes if they are many. Best called once watchers have had them. True: more is left for another call. */
  shrink(): boolean {
    if (this.#recentBytes <= recentBytesMax) return false
    let at = Math.max(0, this.#recentStart - this.#logStart)
    let bytes = 0
    for (; at < this.#log.length && bytes < shrunkBytesMax; at++) {
      const kv = this.#log[at] as KeyValue
      const shrunk = this.#shrinker.shrunk(kv)
      this.#log[at] = shrunk
      this.#points.get(kv.key)?.replace(shrunk)
      bytes += bytesOf(kv)
    }
    this.#recentStart = this.#logStart + at
    if (at === this.#log.length) this.#recentBytes = 0
    return this.#recentBytes > 0
  }

  /** Every key in order, those deleted but not yet compacted included. */
  visit(range: { readonly key: string; readonly end?: string | undefined }, visitor: (history: KeyHistory) => void): void {
    const { key, end } = range
    if (end === undefined || end === '') {
      const history = this.#points.get(key)
      if (history !== undefined) visitor(history)
      return
    }
    const open = end === unbounded
    const high = open ? this.#order.maxKey() : end
    if (high === undefined || high < key) return
    this.#order.forRange(key, high, open, (_key, history) => visitor(history))
  }

  range(query: RangeQuery, revision: number): RangeResult {
    const kvs: KeyValue[] = []
    const needed = countNeeded(query)
    let count = 0
    this.visit(query, history => {
      const kv = history.at(revision)
      if (kv === undefined) return
      if (count < needed) kvs.push(kv)
      count++
    })
    return answerOf(query, kvs, count)
  }

  /** Costs what was changed since the compaction before, not what there is. */
  compact(revision: number): void {
    const end = lowerBound(this.#log, revision + 1)
    for (let at = 0; at < end; at++) this.#trim((this.#log[at] as KeyValue).key, revision)
    const kept = lowerBound(this.#log, revision)
    for (const kv of this.#log.splice(0, kept)) this.#logBytes -= valueBytesOf(kv)
    this.#logStart += kept
  }

  #trim(key: string, revision: number): void {
    const history = this.#points.get(key)
    if (history === undefined) return
    const { versions } = history
    const place = lowerBound(versions, revision + 1) - 1
    const latest = place < 0 ? undefined : versions[place]
    if (latest === undefined) return
    const needless = isTombstone(latest) && latest.modRevision < revision ? place + 1 : place
    for (let at = 0; at < needless; at++) this.#bytes -= bytesOf(versions[at] as KeyValue)
    if (needless === versions.length) {
      this.#points.delete(key)
      this.#order.delete(key)
      return
    }
    // What the log of changes still has it is given when it leaves it.
    const first = latest.modRevision < revision && !isTombstone(latest) ? withOwnValue(latest) : latest
    if (needless === 0 && first === latest) return // Each change of a key comes here: all but the first find it trimmed.
    const kept = versions.slice(needless)
    if (first !== latest) kept[0] = first
    history.versions = kept
  }

  #addVersion(history: KeyHistory, kv: KeyValue): void {
    this.#bytes += bytesOf(kv)
    this.#liveBytes += liveBytesOfVersion(kv) - liveBytesOfVersion(history.versions.at(-1))
    history.add(kv)
  }

  #add(key: string): KeyHistory {
    const history = new KeyHistory(key)
    this.#points.set(key, history)
    this.#order.set(key, history)
    return history
  }
}

/** The place of the first whose revision is at least `revision`, among those ascending by revision. */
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
