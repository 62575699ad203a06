// The watch cache holds every object in the store at one revision, and the recent events of each kind.
//
// Its objects and histories match the store exactly at `revision`, and each event appears once and in order. `feed.ts`
// keeps it up to date. Each cacher's history is limited to `historyEventsMax` events and `historyBytesMax` bytes, and
// all histories together to `allHistoryBytesMax`.
//
// Kinds can be added and removed at runtime. Objects that belong to no served kind are kept in their stored form, so
// that a cacher added later is filled immediately. They never take more space than they do in the store.

import sortedBtree from 'sorted-btree'
import type { StoreEvent, StoreKeyValue, StoreWatchBatch } from '../../../../store/storage/index.js'
import type { Kind } from '../../../kinds/index.js'
import type { Schemas } from '../../../object/index.js'
import { type Catalogue, prefixOf, type Resource, registryRoot } from '../../resources/catalogue.js'
import { Entry, EntryFormat } from './entry.js'
import { EntryIndex, type Indexed } from './entry-index.js'

const BTree = sortedBtree.default
type Tree = InstanceType<typeof BTree<string, Entry>>

export const historyEventsMax = 1024
/** A byte limit is needed because a CRD can be a megabyte in size and be patched repeatedly. */
export const historyBytesMax = 64 * 1024 * 1024
const allHistoryBytesMax = 2 * historyBytesMax
/** The total size of all histories is checked each time this many bytes have been added. */
const historyCheckBytes = 1 << 20
/** The maximum number of indexes per cacher. The least recently used index is evicted. */
const indexesMax = 16
const rangesPrefix = `${registryRoot}ranges/`

export interface CacheEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  /** The new state of the object. For a deletion it is the last state, with the revision of the deletion. */
  readonly entry: Entry
  readonly prev: Entry | undefined
  readonly revision: number
}

/** Caches the objects under one key prefix of the store. */
export class Cacher {
  readonly prefix: string
  readonly format: EntryFormat
  /**
   * No object in this cacher has changed after this revision. It starts at the revision of the load, because earlier
   * deletions are unknown.
   */
  lastRevision = 0
  /** Every event after this revision is in the history. */
  since = 0
  /** The total size of the cached objects in memory. */
  bytes = 0
  /** The revision of the snapshot, if this cacher is a copy made by `asOf`. */
  frozenAt: number | undefined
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

  constructor(kind: Kind, format = new EntryFormat(kind)) {
    this.prefix = prefixOf(kind)
    this.format = format
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key)
  }

  get entries(): Iterable<Entry> {
    return this.#entries.values()
  }

  get historyBytes(): number {
    return this.#historyBytes
  }

  /**
   * Returns the entry for a stored object, reusing the cached entry if possible. Returns undefined if the value is not
   * an object of this kind.
   */
  entryOf({ key, value, modRevision }: StoredObject): Entry | undefined {
    const known = this.#entries.get(key)
    return known?.revision === modRevision ? known : this.format.decode(key, value, modRevision)
  }

  get size(): number {
    return this.#entries.size
  }

  /** Visits the entries under `prefix` in key order, starting at `from`, until the callback returns false. */
  visit(prefix: string, from: string, visit: (entry: Entry) => boolean | undefined): void {
    this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false, (_key, entry) =>
      visit(entry) === false ? { break: true } : undefined
    )
  }

  /**
   * Like `visit`, but only for entries whose label or field has the given value. The first call for a label or field
   * scans the whole prefix to build an index.
   */
  visitWith(by: Indexed, value: string, from: string, visit: (entry: Entry) => boolean | undefined): void {
    const known = this.#indexes.find(index => index.isBy(by))
    const index = known ?? new EntryIndex(by)
    if (known === undefined) this.visit(by.prefix, '', entry => void index.add(entry))
    else for (const event of this.eventsSince(known.revision) ?? []) index.apply(event)
    index.revision = this.lastRevision
    this.#indexes = [...this.#indexes.filter(other => other !== index), index].slice(-indexesMax)
    index.visit(value, from, visit)
  }

  /** Returns whether `visitWith` can run without a full scan. */
  hasIndex(by: Indexed): boolean {
    return this.#indexes.some(index => index.isBy(by))
  }

  count(prefix: string, from: string): number {
    return this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false)
  }

  /** Returns the events after the revision, or undefined if some of them are no longer in the history. */
  eventsSince(revision: number): readonly CacheEvent[] | undefined {
    if (revision < this.since) return undefined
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
    const older = new Cacher(this.format.kind, this.format)
    older.frozenAt = revision
    older.#entries = this.#entries.clone()
    for (const { entry, prev } of (this.eventsSince(revision) ?? []).toReversed()) {
      if (prev === undefined) older.#entries.delete(entry.key)
      else older.#entries.set(entry.key, prev)
    }
    return older
  }

  load(object: Kept): void {
    this.#indexes = []
    const entry = object instanceof Entry ? object.in(this.format) : this.entryOf(object)?.settle()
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
    this.since = revision
    this.lastRevision = revision
  }

  apply({ type, kv }: StoreEvent): CacheEvent | undefined {
    const { key, modRevision: revision } = kv
    const prev = this.#entries.get(key)
    // An object also counts as deleted if it is overwritten with a value that is not of this kind.
    const entry = type === 'delete' ? undefined : this.format.decode(key, kv.value, revision)?.settle()
    if (entry === undefined) {
      if (prev === undefined) return undefined
      this.#entries.delete(key)
      this.bytes -= prev.keptBytes
      return this.#remember({ type: 'DELETED', entry: prev.at(revision).settle(), prev, revision })
    }
    this.#put(key, entry, prev)
    return this.#remember({ type: prev === undefined ? 'ADDED' : 'MODIFIED', entry, prev, revision })
  }

  #put(key: string, entry: Entry, prev = this.#entries.get(key)): void {
    this.#entries.set(key, entry)
    this.bytes += entry.keptBytes - (prev?.keptBytes ?? 0)
  }

  #remember(event: CacheEvent): CacheEvent {
    this.lastRevision = event.revision
    this.#history.push(event)
    this.#historyBytes += event.entry.keptBytes
    this.trimHistory(historyBytesMax)
    return event
  }

  /** Drops the oldest events until the history is within its limits. The newest event is always kept. */
  trimHistory(bytesMax: number): void {
    for (let count = this.#history.length - this.#first; count > 1; count--) {
      if (count <= historyEventsMax && this.#historyBytes <= bytesMax) break
      const oldest = this.#history[this.#first] as CacheEvent
      this.#history[this.#first++] = undefined
      this.#historyBytes -= oldest.entry.keptBytes
      this.since = oldest.revision
    }
    while (this.#indexes.length > 0 && (this.#indexes[0] as EntryIndex).revision < this.since) this.#indexes.shift()
    if (this.#first > Math.min(historyEventsMax, this.#history.length / 2)) {
      this.#history = this.#history.slice(this.#first)
      this.#first = 0
    }
  }
}

type StoredObject = Pick<StoreKeyValue, 'key' | 'value' | 'modRevision'>
/** An object in its cached form. It is an entry if it belongs to a served kind, and otherwise the stored value. */
export type Kept = Entry | StoredObject

export class WatchCache {
  /** This is 0 until the cache has been loaded. */
  revision = 0
  /** The keys under `/registry/ranges/`, which represent allocated IP addresses and ports. */
  readonly taken = new Set<string>()
  readonly #byName = new Map<string, Cacher>()
  readonly #unclaimed = new Map<string, Kept>()
  readonly #followers = new Map<string, ((cacher: Cacher) => void)[]>()
  #uncheckedBytes = 0
  readonly #schemas: Schemas

  constructor(catalogue: Catalogue) {
    this.#schemas = catalogue.schemas
    this.#claim(catalogue.all)
    catalogue.follow(({ added, removed }) => {
      this.#claim(added)
      const needed = new Set(catalogue.all.map(({ stored }) => stored.storedUnder))
      for (const { stored } of removed) if (!needed.has(stored.storedUnder)) this.#release(stored)
    })
  }

  get cachers(): Iterable<Cacher> {
    return this.#byName.values()
  }

  cacherOf(kind: Kind): Cacher {
    return this.#byName.get(kind.storedUnder) as Cacher
  }

  /**
   * Registers an internal listener, which is called when the kind's objects are loaded or changed. It runs after the
   * API watchers have been notified, and may modify the catalogue.
   */
  follow(kind: Kind, follower: (cacher: Cacher) => void): void {
    this.#followers.set(kind.storedUnder, [...(this.#followers.get(kind.storedUnder) ?? []), follower])
  }

  tellFollowers(changed: Iterable<Cacher>): void {
    if (this.#followers.size === 0) return
    for (const cacher of [...changed]) for (const follower of this.#followers.get(cacher.format.kind.storedUnder) ?? []) follower(cacher)
  }

  #claim(resources: readonly Resource[]): void {
    for (const { stored } of resources) {
      const known = this.#byName.get(stored.storedUnder)
      if (known?.format.kind === stored) continue
      const cacher = new Cacher(stored, new EntryFormat(stored, this.#schemas))
      cacher.reset(this.revision)
      // The kind's version or schema has changed. Its objects are loaded into the new cacher, and its watches must restart.
      for (const entry of known?.entries ?? []) cacher.load(entry)
      for (const [key, one] of this.#unclaimed) {
        if (!key.startsWith(cacher.prefix)) continue
        cacher.load(one)
        this.#unclaimed.delete(key)
      }
      this.#byName.set(stored.storedUnder, cacher)
    }
  }

  #release(kind: Kind): void {
    for (const one of this.#byName.get(kind.storedUnder)?.entries ?? []) this.#unclaimed.set(one.key, one)
    this.#byName.delete(kind.storedUnder)
  }

  /** Converts a stored object for `reset`, without modifying the cache. */
  kept(kv: StoredObject): Kept {
    return this.#cacherOfKey(kv.key)?.entryOf(kv)?.settle() ?? copyOf(kv)
  }

  reset(objects: readonly Kept[], revision: number): void {
    for (const cacher of this.cachers) cacher.reset(revision)
    this.taken.clear()
    this.#unclaimed.clear()
    for (const object of objects) {
      if (object.key.startsWith(rangesPrefix)) this.taken.add(object.key)
      else {
        const cacher = this.#cacherOfKey(object.key)
        if (cacher !== undefined) cacher.load(object)
        else this.#unclaimed.set(object.key, object)
      }
    }
    this.revision = revision
  }

  /** Applies a batch of store events. It skips those already applied, because a stream may be reopened at an earlier revision. */
  apply(batch: StoreWatchBatch, changed: (cacher: Cacher, event: CacheEvent) => void): void {
    const known = this.revision
    for (const stored of batch.events) {
      if (stored.kv.modRevision <= known) continue
      if (stored.kv.key.startsWith(rangesPrefix)) {
        if (stored.type === 'put') this.taken.add(stored.kv.key)
        else this.taken.delete(stored.kv.key)
        continue
      }
      const cacher = this.#cacherOfKey(stored.kv.key)
      if (cacher === undefined) {
        if (stored.type === 'delete') this.#unclaimed.delete(stored.kv.key)
        else if (stored.kv.key.startsWith(registryRoot)) this.#unclaimed.set(stored.kv.key, copyOf(stored.kv))
        continue
      }
      const event = cacher.apply(stored)
      if (event === undefined) continue
      changed(cacher, event)
      this.#uncheckedBytes += event.entry.keptBytes
    }
    if (this.#uncheckedBytes >= historyCheckBytes) this.#boundHistories()
    if (batch.revision > known) this.revision = batch.revision
  }

  /** Trims the largest histories first, so that kinds with small objects keep theirs. */
  #boundHistories(): void {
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

  #cacherOfKey(key: string): Cacher | undefined {
    if (!key.startsWith(registryRoot)) return undefined
    const start = registryRoot.length
    const one = key.indexOf('/', start)
    if (one < 0) return undefined
    const cacher = this.#byName.get(key.slice(start, one))
    if (cacher !== undefined) return cacher
    const two = key.indexOf('/', one + 1)
    return two < 0 ? undefined : this.#byName.get(key.slice(start, two))
  }
}

/** Copies the value, because a view would keep the whole message buffer alive. */
const copyOf = ({ key, value, modRevision }: StoredObject): StoredObject => ({ key, value: new Uint8Array(value), modRevision })

/** Returns the exclusive upper bound of the keys that start with `prefix`, which must end with '/'. */
export const prefixEnd = (prefix: string): string => `${prefix.slice(0, -1)}0`

const emptyTree = (): Tree => new BTree<string, Entry>(undefined, (a, b) => (a < b ? -1 : a > b ? 1 : 0))
