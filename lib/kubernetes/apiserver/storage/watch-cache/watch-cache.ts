// The watch cache holds every object in the store, and the recent events of each kind.
//
// The kinds are dealt into shards, each of which has its own watch and so its own revision. Unless the store has been
// restored, a kind's objects and history match the store exactly at that revision, and each event appears once and in
// order.
//
// `reflector.ts` keeps it up to date. Each cacher's history covers at least 75 s (history-capacity.ts), unless it
// exceeds `historyBytesMax`, or all histories together exceed `allHistoryBytesMax`.
//
// Kinds can be added and removed at runtime. Objects that belong to no served kind are kept in their stored form, so
// that a cacher added later is filled immediately. They never take more space than they do in the store.

import sortedBtree from 'sorted-btree'
import {
  type Sharding,
  type StoreEvent,
  type StoreKeyValue,
  type StoreWatchBatch,
  shardOfKey
} from '../../../../store/storage/index.js'
import type { Kind } from '../../../kinds/index.js'
import type { Schemas } from '../../../object/index.js'
import { type Catalogue, prefixOf, type Resource, registryRoot } from '../../resources/catalogue.js'
import { RevisionAges } from '../revision-ages.js'
import { CacheEntry, EntryFormat } from './entry.js'
import { EntryIndex, type IndexSpec } from './entry-index.js'
import { historyEventsMin, resizedCapacity } from './history-capacity.js'

const BTree = sortedBtree.default
type Tree = InstanceType<typeof BTree<string, CacheEntry>>

/** A byte limit is needed because a CRD can be a megabyte in size and be patched repeatedly. */
export const historyBytesMax = 64 * 1024 * 1024
const allHistoryBytesMax = 2 * historyBytesMax
/** An estimate of the memory that an event takes besides its object's bytes. */
const eventOverheadBytes = 400
/** The total size of all histories is checked each time this many bytes have been added. */
const historyCheckBytes = 1 << 20
/** The maximum number of indexes per cacher. The least recently used index is evicted. */
const indexesMax = 16
const rangesPrefix = `${registryRoot}ranges/`

export interface CacheEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  /** The new state of the object. For a deletion it is the last state, with the revision of the deletion. */
  readonly entry: CacheEntry
  readonly prev: CacheEntry | undefined
  readonly revision: number
  /** When the cache received the event, on the monotonic clock. */
  readonly atMs: number
}

const bytesOf = ({ entry }: CacheEvent): number => entry.sizeBytes + eventOverheadBytes

export interface Shard {
  readonly index: number
  /** This is 0 until the cache has been loaded. */
  revision: number
}

/** Caches the objects under one key prefix of the store. */
export class Cacher {
  readonly prefix: string
  readonly format: EntryFormat
  readonly shard: Shard
  /**
   * No object in this cacher has changed after this revision. It starts at the revision of the load, because earlier
   * deletions are unknown.
   */
  lastRevision = 0
  /** Every event after this revision is in the history. */
  historyStartRevision = 0
  /** The latest revision that a consistent read or a periodic progress notification has confirmed for this kind. */
  progressRevision = 0
  /** When a consistent read may next ask for that confirmation, on the monotonic clock. */
  nextProgressMs = 0
  /** The total size of the cached objects in memory. */
  bytes = 0
  /** The revision of the snapshot, if this cacher is a copy made by `asOf`. */
  frozenAt: number | undefined
  /** How many events the history may hold. */
  historyCapacity = historyEventsMin
  #entries: Tree = emptyTree()
  /** The slots before `#first` are empty, because their events were trimmed. */
  #history: (CacheEvent | undefined)[] = []
  #first = 0
  #historyBytes = 0
  /**
   * The indexes, with the most recently used one last. Writes do not update them. An index catches up from the history
   * when it is used, and is dropped once the history no longer reaches back to its revision.
   */
  #indexes: EntryIndex[] = []
  /** The latest result of `asOf`, so that the pages of a list share one snapshot and its indexes. */
  #snapshot: Cacher | undefined

  constructor(kind: Kind, format = new EntryFormat(kind), shard: Shard = { index: 0, revision: 0 }) {
    this.shard = shard
    this.prefix = prefixOf(kind)
    this.format = format
  }

  get(key: string): CacheEntry | undefined {
    return this.#entries.get(key)
  }

  get entries(): Iterable<CacheEntry> {
    return this.#entries.values()
  }

  get revision(): number {
    return this.shard.revision
  }

  /** The version that upstream's cache of this kind would have. Changes of other kinds do not advance it. */
  get ownRevision(): number {
    return Math.max(this.lastRevision, this.progressRevision)
  }

  get historyBytes(): number {
    return this.#historyBytes
  }

  /**
   * Returns the entry for a stored object, reusing the cached entry if possible. Returns undefined if the value is not
   * an object of this kind.
   */
  entryOf({ key, value, modRevision }: StoredObject): CacheEntry | undefined {
    const existing = this.#entries.get(key)
    return existing?.revision === modRevision ? existing : this.format.decode(key, value, modRevision)
  }

  get size(): number {
    return this.#entries.size
  }

  /** Visits the entries under `prefix` in key order, starting at `from`, until the callback returns false. */
  visit(prefix: string, from: string, visit: (entry: CacheEntry) => boolean | undefined): void {
    this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false, (_key, entry) =>
      visit(entry) === false ? { break: true } : undefined
    )
  }

  /**
   * Like `visit`, but only for entries whose label or field has the given value. The first call for a label or field
   * scans the whole prefix to build an index.
   */
  visitIndexed(spec: IndexSpec, value: string, from: string, visit: (entry: CacheEntry) => boolean | undefined): void {
    const existing = this.#indexes.find(index => index.matchesSpec(spec))
    const index = existing ?? new EntryIndex(spec)
    if (existing === undefined) this.visit(spec.prefix, '', entry => void index.add(entry))
    else for (const event of this.eventsSince(existing.revision) ?? []) index.apply(event)
    index.revision = this.lastRevision
    this.#indexes = [...this.#indexes.filter(other => other !== index), index].slice(-indexesMax)
    index.visit(value, from, visit)
  }

  /** Returns whether `visitIndexed` can run without a full scan. */
  hasIndex(spec: IndexSpec): boolean {
    return this.#indexes.some(index => index.matchesSpec(spec))
  }

  count(prefix: string, from: string): number {
    return this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false)
  }

  /** Returns the events after the revision, or undefined if some of them are no longer in the history. */
  eventsSince(revision: number): readonly CacheEvent[] | undefined {
    if (revision < this.historyStartRevision) return undefined
    const history = this.#history
    let low = this.#first
    let high = history.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((history[middle] as CacheEvent).revision <= revision) low = middle + 1
      else high = middle
    }
    return history.slice(low) as CacheEvent[]
  }

  /** Returns a snapshot of the objects at an older revision, which must still be covered by the history. */
  asOf(revision: number): Cacher {
    if (this.#snapshot?.frozenAt === revision) return this.#snapshot
    const older = new Cacher(this.format.kind, this.format, this.shard)
    older.frozenAt = revision
    older.#entries = this.#entries.clone()
    for (const { entry, prev } of (this.eventsSince(revision) ?? []).toReversed()) {
      if (prev === undefined) older.#entries.delete(entry.key)
      else older.#entries.set(entry.key, prev)
    }
    this.#snapshot = older
    return older
  }

  load(object: CachedObject): void {
    this.#indexes = []
    const entry = object instanceof CacheEntry ? object.withFormat(this.format) : this.entryOf(object)?.packIfLarge()
    if (entry !== undefined) this.#put(entry.key, entry)
  }

  /** Clears the cacher, so that it can be loaded at the given revision. */
  reset(revision: number): void {
    this.#entries = emptyTree()
    this.bytes = 0
    this.#history = []
    this.#first = 0
    this.#historyBytes = 0
    this.#indexes = []
    this.#snapshot = undefined
    this.historyStartRevision = revision
    this.lastRevision = revision
  }

  apply({ type, kv }: StoreEvent, atMs: number): CacheEvent | undefined {
    const { key, modRevision: revision } = kv
    const prev = this.#entries.get(key)
    // An object also counts as deleted if it is overwritten with a value that is not of this kind.
    const entry = type === 'delete' ? undefined : this.format.decode(key, kv.value, revision)?.packIfLarge()
    if (entry === undefined) {
      if (prev === undefined) return undefined
      this.#entries.delete(key)
      this.bytes -= prev.sizeBytes
      return this.#recordEvent({
        type: 'DELETED',
        entry: prev.atRevision(revision).packIfLarge(),
        prev,
        revision,
        atMs
      })
    }
    this.#put(key, entry, prev)
    return this.#recordEvent({ type: prev === undefined ? 'ADDED' : 'MODIFIED', entry, prev, revision, atMs })
  }

  #put(key: string, entry: CacheEntry, prev = this.#entries.get(key)): void {
    this.#entries.set(key, entry)
    this.bytes += entry.sizeBytes - (prev?.sizeBytes ?? 0)
  }

  #recordEvent(event: CacheEvent): CacheEvent {
    this.lastRevision = event.revision
    this.#resizeHistoryIfFull(event.atMs)
    this.#history.push(event)
    this.#historyBytes += bytesOf(event)
    this.trimHistory(historyBytesMax)
    return event
  }

  #resizeHistoryIfFull(nowMs: number): void {
    const history = this.#history
    const capacity = this.historyCapacity
    if (history.length - this.#first < capacity) return
    const oldest = history[this.#first] as CacheEvent
    const oldestOfQuarter = history[history.length - capacity / 4] as CacheEvent
    this.historyCapacity = resizedCapacity(capacity, nowMs - oldest.atMs, nowMs - oldestOfQuarter.atMs)
  }

  /** Drops the oldest events until the history is within its limits. The newest event is always kept. */
  trimHistory(bytesMax: number): void {
    for (let count = this.#history.length - this.#first; count > 1; count--) {
      if (count <= this.historyCapacity && this.#historyBytes <= bytesMax) break
      const oldest = this.#history[this.#first] as CacheEvent
      this.#history[this.#first++] = undefined
      this.#historyBytes -= bytesOf(oldest)
      this.historyStartRevision = oldest.revision
    }
    if (this.#snapshot !== undefined && (this.#snapshot.frozenAt as number) < this.historyStartRevision)
      this.#snapshot = undefined
    while (this.#indexes.length > 0 && (this.#indexes[0] as EntryIndex).revision < this.historyStartRevision)
      this.#indexes.shift()
    if (this.#first > this.#history.length / 2) {
      this.#history = this.#history.slice(this.#first)
      this.#first = 0
    }
  }
}

type StoredObject = Pick<StoreKeyValue, 'key' | 'value' | 'modRevision'>
/** An object in its cached form. It is an entry if it belongs to a served kind, and otherwise the stored value. */
export type CachedObject = CacheEntry | StoredObject

export class WatchCache {
  readonly sharding: Sharding
  readonly shards: readonly Shard[]
  /** When the store was given up as unresponsive, on the monotonic clock. Loading the cache again clears this. */
  staleSinceMs: number | undefined
  /** Whether the cache has changes that a restore has removed from the store. Loading the cache again clears this. */
  hasDiverged = false
  /** When the cache reached its revisions, on the monotonic clock. */
  readonly ages = new RevisionAges()
  /** The keys under `/registry/ranges/`, which represent allocated IP addresses and ports. */
  readonly allocatedKeys = new Set<string>()
  readonly #byName = new Map<string, Cacher>()
  readonly #unclaimed = new Map<string, CachedObject>()
  readonly #listeners = new Map<string, ((cacher: Cacher) => void)[]>()
  #uncheckedBytes = 0
  readonly #schemas: Schemas

  constructor(catalogue: Catalogue, sharding: Sharding = { count: 1, seed: 0 }) {
    this.sharding = sharding
    this.shards = Array.from({ length: sharding.count }, (_, index) => ({ index, revision: 0 }))
    this.#schemas = catalogue.schemas
    this.#claim(catalogue.all)
    catalogue.subscribe(({ added, removed }) => {
      this.#claim(added)
      const needed = new Set(catalogue.all.map(({ stored }) => stored.storagePrefix))
      for (const { stored } of removed) if (!needed.has(stored.storagePrefix)) this.#release(stored)
    })
  }

  /** The revision that all kinds have reached. */
  get revision(): number {
    return this.shards.reduce((lowest, { revision }) => Math.min(lowest, revision), Number.POSITIVE_INFINITY)
  }

  /** The highest revision that any kind has reached. */
  get newestRevision(): number {
    return this.shards.reduce((highest, { revision }) => Math.max(highest, revision), 0)
  }

  shardOf(key: string): Shard {
    return this.shards[shardOfKey(key, this.sharding)] as Shard
  }

  get cachers(): Iterable<Cacher> {
    return this.#byName.values()
  }

  cacherOf(kind: Kind): Cacher {
    return this.#byName.get(kind.storagePrefix) as Cacher
  }

  /**
   * Registers an internal listener, which is called when the kind's objects are loaded or changed. It runs after the
   * API watchers have been notified, and may modify the catalogue.
   */
  subscribe(kind: Kind, listener: (cacher: Cacher) => void): void {
    this.#listeners.set(kind.storagePrefix, [...(this.#listeners.get(kind.storagePrefix) ?? []), listener])
  }

  notifyListeners(changed: Iterable<Cacher>): void {
    if (this.#listeners.size === 0) return
    for (const cacher of [...changed])
      for (const listener of this.#listeners.get(cacher.format.kind.storagePrefix) ?? []) listener(cacher)
  }

  /** Has the effect of etcd's progress notification on the caches of all kinds. */
  notifyProgress(): void {
    for (const cacher of this.cachers) cacher.progressRevision = cacher.revision
  }

  #claim(resources: readonly Resource[]): void {
    for (const { stored } of resources) {
      const existing = this.#byName.get(stored.storagePrefix)
      if (existing?.format.kind === stored) continue
      const cacher = new Cacher(stored, new EntryFormat(stored, this.#schemas), this.shardOf(prefixOf(stored)))
      cacher.reset(cacher.revision)
      // If a cacher already exists, the kind's version or schema has changed. Its objects are loaded into the new
      // cacher, and its watches must restart.
      for (const entry of existing?.entries ?? []) cacher.load(entry)
      for (const [key, object] of this.#unclaimed) {
        if (!key.startsWith(cacher.prefix)) continue
        cacher.load(object)
        this.#unclaimed.delete(key)
      }
      this.#byName.set(stored.storagePrefix, cacher)
    }
  }

  #release(kind: Kind): void {
    for (const object of this.#byName.get(kind.storagePrefix)?.entries ?? []) this.#unclaimed.set(object.key, object)
    this.#byName.delete(kind.storagePrefix)
  }

  /** Converts a stored object for `reset`, without modifying the cache. */
  toCachedObject(kv: StoredObject): CachedObject {
    return this.cacherOfKey(kv.key)?.entryOf(kv)?.packIfLarge() ?? copyOf(kv)
  }

  reset(objects: readonly CachedObject[], revision: number): void {
    for (const cacher of this.cachers) cacher.reset(revision)
    this.allocatedKeys.clear()
    this.#unclaimed.clear()
    for (const object of objects) {
      if (object.key.startsWith(rangesPrefix)) this.allocatedKeys.add(object.key)
      else {
        const cacher = this.cacherOfKey(object.key)
        if (cacher !== undefined) cacher.load(object)
        else this.#unclaimed.set(object.key, object)
      }
    }
    for (const shard of this.shards) shard.revision = revision
    this.staleSinceMs = undefined
    this.hasDiverged = false
  }

  /**
   * Applies a batch of store events. It skips those already applied, because a stream may be reopened at an earlier
   * revision.
   */
  apply(
    shard: Shard,
    batch: StoreWatchBatch,
    nowMs: number,
    onChange: (cacher: Cacher, event: CacheEvent) => void
  ): void {
    const appliedRevision = shard.revision
    for (const storeEvent of batch.events) {
      if (storeEvent.kv.modRevision <= appliedRevision) continue
      if (storeEvent.kv.key.startsWith(rangesPrefix)) {
        if (storeEvent.type === 'put') this.allocatedKeys.add(storeEvent.kv.key)
        else this.allocatedKeys.delete(storeEvent.kv.key)
        continue
      }
      const cacher = this.cacherOfKey(storeEvent.kv.key)
      if (cacher === undefined) {
        if (storeEvent.type === 'delete') this.#unclaimed.delete(storeEvent.kv.key)
        else if (storeEvent.kv.key.startsWith(registryRoot))
          this.#unclaimed.set(storeEvent.kv.key, copyOf(storeEvent.kv))
        continue
      }
      const event = cacher.apply(storeEvent, nowMs)
      if (event === undefined) continue
      onChange(cacher, event)
      this.#uncheckedBytes += bytesOf(event)
    }
    if (this.#uncheckedBytes >= historyCheckBytes) this.#trimHistories()
    if (batch.revision > appliedRevision) shard.revision = batch.revision
  }

  /** Trims the largest histories first, so that kinds with small objects keep theirs. */
  #trimHistories(): void {
    this.#uncheckedBytes = 0
    const cachers = [...this.cachers].sort((a, b) => b.historyBytes - a.historyBytes)
    let excess = cachers.reduce((sum, { historyBytes }) => sum + historyBytes, 0) - allHistoryBytesMax
    for (const cacher of cachers) {
      if (excess <= 0) return
      const before = cacher.historyBytes
      cacher.trimHistory(before - excess)
      excess -= before - cacher.historyBytes
    }
  }

  cacherOfKey(key: string): Cacher | undefined {
    if (!key.startsWith(registryRoot)) return undefined
    const start = registryRoot.length
    const firstSlash = key.indexOf('/', start)
    if (firstSlash < 0) return undefined
    const cacher = this.#byName.get(key.slice(start, firstSlash))
    if (cacher !== undefined) return cacher
    const secondSlash = key.indexOf('/', firstSlash + 1)
    return secondSlash < 0 ? undefined : this.#byName.get(key.slice(start, secondSlash))
  }
}

/** Copies the value, because a view would keep the whole message buffer alive. */
const copyOf = ({ key, value, modRevision }: StoredObject): StoredObject => ({
  key,
  value: new Uint8Array(value),
  modRevision
})

/** Returns the exclusive upper bound of the keys that start with `prefix`, which must end with '/'. */
export const prefixEnd = (prefix: string): string => `${prefix.slice(0, -1)}0`

const emptyTree = (): Tree => new BTree<string, CacheEntry>(undefined, (a, b) => (a < b ? -1 : a > b ? 1 : 0))
