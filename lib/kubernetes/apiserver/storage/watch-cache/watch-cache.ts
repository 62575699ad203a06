// WatchCache: every object of the store, as of one revision, and the last events of each kind of object.
//
// Guarantee: the state and the histories are exactly those of the store at `revision`; events come in order, each once.
// How fresh that is, is asked for elsewhere (feed.ts). Bounded: `historyEventsMax` events and `historyBytesMax` bytes a cacher, and
// `allHistoryBytesMax` in all.
//
// Kinds come and go. What no kind claims is kept as it is stored, so that a cacher that comes later is filled at once; it is never more
// than the store itself holds.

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
/** A definition of a custom kind may have a megabyte, and be patched again and again. */
export const historyBytesMax = 64 * 1024 * 1024
const allHistoryBytesMax = 2 * historyBytesMax
/** The histories are added up whenever this much has been written. */
const historyCheckBytes = 1 << 20
/** Per cacher. The least recently used index is evicted. */
const indexesMax = 16
const rangesPrefix = `${registryRoot}ranges/`

export interface CacheEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  /** The new state; of a deletion the last one, at the revision of the deletion. */
  readonly entry: Entry
  readonly prev: Entry | undefined
  readonly revision: number
}

/** The objects under one prefix of the store. */
export class Cacher {
  readonly prefix: string
  readonly format: EntryFormat
  /** Nothing here has changed since this revision: the newest change, or as of when it was filled, for who knows what was deleted before. */
  lastRevision = 0
  /** Every event after this revision is in the history. */
  since = 0
  /** What its objects take in memory. */
  bytes = 0
  /** Set in a copy that shows an older state: the revision of that state. */
  frozenAt: number | undefined
  #entries: Tree = emptyTree()
  /** Empty before `#first`. */
  #history: (CacheEvent | undefined)[] = []
  #first = 0
  #historyBytes = 0
  /**
   * The one used last comes last. Writes do nothing for an index: it catches up from the history when it is used, and is dropped when the history
   * no longer reaches back to it.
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

  /** Returns the entry of a stored object, without a copy if this cacher has it. Undefined: it is no object of this kind. */
  entryOf({ key, value, modRevision }: StoredObject): Entry | undefined {
    const known = this.#entries.get(key)
    return known?.revision === modRevision ? known : this.format.decode(key, value, modRevision)
  }

  get size(): number {
    return this.#entries.size
  }

  /** In order of their keys, from `from` on, those that start with `prefix`; until `visit` returns false. */
  visit(prefix: string, from: string, visit: (entry: Entry) => boolean | undefined): void {
    this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false, (_key, entry) =>
      visit(entry) === false ? { break: true } : undefined
    )
  }

  /** As `visit`, but only those that have that value of a label or field. The first call for a label or field looks at all under the prefix. */
  visitWith(by: Indexed, value: string, from: string, visit: (entry: Entry) => boolean | undefined): void {
    const known = this.#indexes.find(index => index.isBy(by))
    const index = known ?? new EntryIndex(by)
    if (known === undefined) this.visit(by.prefix, '', entry => void index.add(entry))
    else for (const event of this.eventsSince(known.revision) ?? []) index.apply(event)
    index.revision = this.lastRevision
    this.#indexes = [...this.#indexes.filter(other => other !== index), index].slice(-indexesMax)
    index.visit(value, from, visit)
  }

  /** Whether `visitWith` need not look at all. */
  hasIndex(by: Indexed): boolean {
    return this.#indexes.some(index => index.isBy(by))
  }

  count(prefix: string, from: string): number {
    return this.#entries.forRange(from > prefix ? from : prefix, prefixEnd(prefix), false)
  }

  /** Events after that revision; undefined if some of them are forgotten. */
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

  /** A copy with the objects as they were at a revision that the history still has. */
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

  /** Forgets everything: what follows is as of that revision. */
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
    // What is written over by something that is no object of this kind is gone, too.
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

  /** Forgets the oldest events, but never the newest one. */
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
/** An object in the form in which the cache keeps it: an entry if a kind claims it. */
export type Kept = Entry | StoredObject

export class WatchCache {
  /** 0 until it was filled. */
  revision = 0
  /** Keys under `/registry/ranges/`: addresses and ports that are taken. */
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
   * Whenever objects of that kind have changed, and once they are known: for what the server itself makes of them. It is told after those who
   * watch, and may change the catalogue.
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
      // Another version of the kind, or another schema: who watched it begins anew, from a state that is read anew.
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

  /** Prepares an object for `reset`, and changes nothing. */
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

  /** Events this cache has already seen are passed over: a stream may be opened again from an earlier revision. */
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

  /** The largest history makes room, so kinds with small objects keep theirs. */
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

/** A view would keep alive all that came in the same message. */
const copyOf = ({ key, value, modRevision }: StoredObject): StoredObject => ({ key, value: new Uint8Array(value), modRevision })

/** The first key after all that start with `prefix`, which ends with '/'. */
export const prefixEnd = (prefix: string): string => `${prefix.slice(0, -1)}0`

const emptyTree = (): Tree => new BTree<string, Entry>(undefined, (a, b) => (a < b ? -1 : a > b ? 1 : 0))
