// Feeds the dashboard with all API objects and their changes. It reads the store directly, so it works while no
// apiserver runs.
//
// Each revision of an object is reported once and in order, even if a store member fails. If unreported revisions were
// compacted, the feed falls far behind or the store is restored, it reports the current state instead, with deletions.
//
// The feed starts at the present and loads older Events and object versions afterwards, because they are most of a busy
// cluster's data. Each version is dated by its recorded write. Only if the history lacks that write is the time
// estimated.

import type { StoreClient } from '../../../kubernetes/apiserver/index.js'
import { parseTime } from '../../../kubernetes/object/index.js'
import { decodeStoreEvent, formatObjectLine } from '../../../observability/history/cluster/index.js'
import { type Flow, open, sleep } from '../../../runtime/actor/index.js'
import { decodePackedValue } from '../../../runtime/std/index.js'
import type { ObjectRecord } from '../../../runtime/trace/index.js'
import type { StoreEvent, StoreKeyValue, StoreRef } from '../../../store/storage/index.js'
import type { ObjectText } from '../stream/index.js'

type FeedRecord = ObjectRecord | (ObjectText & Pick<ObjectRecord, 'revision'>)

export interface ObjectListener {
  readonly nowMs: number
  run(flow: Flow<void>): void
  /** Returns the current trace time. */
  nowUs(): number
  /** Converts a time on the cluster's clock to trace time. */
  usAt(clusterMs: number): number
  /** Reads the writes that have been recorded since the last call. */
  readWrites(): Flow<void>
  /** Returns the time of a revision's recorded write, or else an estimate that fits between the recorded writes. */
  usOfRevision(revision: number, estimateUs: () => number): number
  onChanges(records: readonly FeedRecord[]): void
  /** Receives objects that existed when the feed started and have not been reported yet. */
  onUnchanged(records: readonly FeedRecord[]): void
  /** Receives the object versions that precede the initial snapshot, in order. They are complete from `sinceUs` on. */
  onEarlierVersions(records: readonly FeedRecord[], sinceUs: number): void
}

const objectKeys = { key: '/registry/', end: '/registry0' }
const eventKeys = { key: '/registry/events/', end: '/registry/events0' }
const allButEvents = [
  { key: objectKeys.key, end: eventKeys.key },
  { key: eventKeys.end, end: objectKeys.end }
]
/**
 * The feed watches all keys, not only objects. Every revision then produces an event, so a lagging member can be
 * detected by its silence.
 */
const everyKey = { key: '\0', end: '\0' }
const revisionsMax = 4096 // The number of past revisions to load.
const earlierBytesMax = 16 << 20
const lagMsMax = 10_000 // If the feed lags by more than this, it skips to the current state.
const revisionPollMs = 500
const loadDeadlineMs = 10_000
const openTimeoutMs = 2_000
const idleMs = 1_000
const reopenDelayMs = 50
const watchWindow = 1024
// The minimum interval between watch batches. Users would not notice more than ten updates per second.
const batchIntervalMs = 100
const decoder = new TextDecoder()

export class ObjectFeed {
  /** The data that the feed is still loading. 'store' means that the store has not responded yet. */
  waitingFor: 'store' | 'present' | 'past' | 'nothing' = 'store'
  readonly #store: StoreClient
  /** The member that serves the watches. */
  #member: StoreRef
  readonly #listener: ObjectListener
  /** The reported revision of each object that exists. */
  readonly #existingKeys = new Map<string, number>()
  #revision = 0
  #isRestored = false
  /** The keys that have been reported. They are tracked only until the Events are loaded. */
  #reportedKeys: Set<string> | undefined = new Set()
  /** The last write time of each object in the initial snapshot. It is cleared once the older versions are loaded. */
  readonly #startUs = new Map<string, number>()
  #lastUs = 0
  /** The store's revision at the last poll, and the time of that poll. */
  #lastPoll = { revision: 0, atUs: 0 }

  constructor(store: StoreClient, listener: ObjectListener) {
    this.#store = store
    this.#member = store.memberAt(0)
    this.#listener = listener
  }

  /** The time since which the feed is missing changes, or undefined if it has reached the last polled revision. */
  get behindSinceUs(): number | undefined {
    if (this.waitingFor === 'present') return 0
    return this.#revision < this.#lastPoll.revision ? this.#lastPoll.atUs : undefined
  }

  /** Call this when the store has been restored from a backup, which no watch reports. */
  reload(): void {
    this.#isRestored = this.#revision > 0
    this.#lastPoll = { revision: 0, atUs: 0 }
  }

  /** Polls the store's revision to detect whether the feed lags. */
  *pollRevision(): Flow<void> {
    for (; ; yield* sleep('monotonic', revisionPollMs)) {
      if (this.#revision < this.#lastPoll.revision) continue
      const current = yield* this.#store.revision(this.#listener.nowMs + openTimeoutMs)
      if (current.ok) this.#lastPoll = { revision: current.value.revision, atUs: this.#listener.nowUs() }
    }
  }

  *follow(): Flow<void> {
    for (;;) {
      while (!(yield* this.#load())) yield* sleep('monotonic', reopenDelayMs)
      while (yield* this.#watch()) yield* sleep('monotonic', reopenDelayMs)
    }
  }

  /**
   * Reports a snapshot at the store's current revision, from which the watch then continues. Returns whether it
   * succeeded.
   */
  *#load(): Flow<boolean> {
    const deadlineMs = this.#listener.nowMs + loadDeadlineMs
    this.#isRestored = false
    const current = yield* this.#store.revision(deadlineMs)
    if (!current.ok) return false
    const newest = current.value.revision
    const isFirst = this.#revision === 0
    if (isFirst) this.waitingFor = 'present'
    const kvs = yield* this.#list(isFirst ? allButEvents : [objectKeys], newest)
    if (isFirst && kvs === undefined) this.waitingFor = 'store'
    if (kvs === undefined) return false
    yield* this.#listener.readWrites()
    const reported = this.#replace(kvs, newest)
    if (!isFirst) return true
    this.waitingFor = 'past'
    for (const { key, atUs } of reported) this.#startUs.set(objectKeys.key + key, atUs)
    this.#listener.run(this.#loadPast(newest, new Map(kvs.map(kv => [kv.key, kv.modRevision]))))
    return true
  }

  *#list(ranges: readonly (typeof objectKeys)[], revision: number): Flow<StoreKeyValue[] | undefined> {
    let all: StoreKeyValue[] = []
    for (const range of ranges) {
      const kvs = yield* this.#store.readAll(range, revision, this.#listener.nowMs + loadDeadlineMs)
      if (typeof kvs === 'string') return undefined
      all = all.concat(kvs)
    }
    return all
  }

  /**
   * Loads the Events and the older object versions. `reported` has the revision of each object in the initial snapshot.
   */
  *#loadPast(startRevision: number, reported: ReadonlyMap<string, number>): Flow<void> {
    const startUs = this.#listener.nowUs()
    const handleEventPage = (page: readonly StoreKeyValue[]): void => this.#reportUnchanged(page, startUs)
    while ((yield* this.#store.readPages(eventKeys, this.#revision, loadDeadlineMs, handleEventPage)) !== 'done')
      yield* sleep('monotonic', idleMs)
    this.#reportedKeys = undefined
    yield* this.#loadEarlierVersions(startRevision, startUs, reported)
    this.#startUs.clear()
    this.waitingFor = 'nothing'
  }

  *#loadEarlierVersions(startRevision: number, startUs: number, reported: ReadonlyMap<string, number>): Flow<void> {
    for (let revisionsBack = revisionsMax; revisionsBack > 0; revisionsBack >>= 1) {
      const from = Math.max(1, startRevision - revisionsBack)
      const kvs = yield* this.#list(allButEvents, from)
      const changes = kvs && (yield* this.#changesBetween(from, startRevision))
      if (kvs === undefined || changes === undefined) continue
      let lastUs = 0
      const versions = [
        ...kvs.sort((a, b) => a.modRevision - b.modRevision).map(kv => ({ type: 'put', kv }) as const),
        ...changes
      ]
      const records = versions.flatMap(event => {
        const { key, modRevision } = event.kv
        const nextUs = this.#startUs.get(key) ?? startUs
        const isReported = reported.get(key) === modRevision
        lastUs = Math.max(lastUs, isReported ? nextUs : this.#writtenUs(event.kv, startUs))
        return isReported ? [] : (this.#toRecord(Math.min(lastUs, nextUs), event) ?? [])
      })
      const newest = kvs.at(-1)
      return this.#listener.onEarlierVersions(records, newest === undefined ? 0 : this.#writtenUs(newest, startUs))
    }
    this.#listener.onEarlierVersions([], startUs)
  }

  #reportUnchanged(kvs: readonly StoreKeyValue[], startUs: number): void {
    const unreported = kvs.filter(({ key }) => this.#reportedKeys?.has(key.slice(objectKeys.key.length)) !== true)
    const records = unreported.flatMap(kv => this.#toRecord(this.#writtenUs(kv, startUs), { type: 'put', kv }) ?? [])
    for (const { key, revision } of records) this.#existingKeys.set(key, revision)
    this.#listener.onUnchanged(records)
  }

  /**
   * Returns the changes between two revisions, except those to Events. Returns undefined if they cannot be read or are
   * too large.
   */
  *#changesBetween(from: number, to: number): Flow<StoreEvent[] | undefined> {
    const request = { ...everyKey, startRevision: from + 1, packed: true }
    const opened = yield* open(this.#member, openTimeoutMs, 'watch', request, watchWindow)
    if (!opened.ok) return undefined
    const changes: StoreEvent[] = []
    let reached = from
    for (let bytes = 0; reached < to && bytes < earlierBytesMax;) {
      const batch = yield* opened.value.next(loadDeadlineMs)
      if (batch.kind !== 'items') break
      for (const event of batch.items.flatMap(({ events }) => events)) {
        if (event.kv.modRevision > to || event.kv.key.startsWith(eventKeys.key)) continue
        changes.push(event)
        bytes += event.kv.value.length
      }
      reached = batch.items.at(-1)?.revision ?? reached
    }
    opened.value.close()
    return reached < to ? undefined : changes
  }

  /**
   * Watches one store member until it fails, or stays silent although newer revisions exist, or the feed lags by more
   * than `lagMsMax`. Returns false if the feed must load a new snapshot.
   */
  *#watch(): Flow<boolean> {
    const store = this.#member
    const request = { ...everyKey, startRevision: this.#revision + 1, packed: true, restMs: batchIntervalMs }
    const opened = yield* open(store, openTimeoutMs, 'watch', request, watchWindow)
    if (!opened.ok) {
      this.#member = this.#store.memberAfter(store)
      return opened.error.code !== 'compacted'
    }
    const source = opened.value
    for (const openedUs = this.#listener.nowUs(); !this.#isTooSlow(openedUs) && !this.#isRestored;) {
      const expected = this.#lastPoll.revision
      const batch = yield* source.next(idleMs)
      if (batch.kind === 'items') {
        yield* this.#listener.readWrites()
        if (this.#isRestored) break
        this.#reportEvents(batch.items.flatMap(({ events }) => events))
        for (const { revision } of batch.items) this.#revision = Math.max(this.#revision, revision)
      } else if (batch.kind !== 'idle' || this.#revision < expected) {
        source.close()
        this.#member = this.#store.memberAfter(store)
        return !(batch.kind === 'failed' && batch.error.code === 'compacted')
      }
    }
    source.close()
    return false
  }

  #isTooSlow(openedUs: number): boolean {
    const sinceUs = Math.max(openedUs, this.behindSinceUs ?? Number.POSITIVE_INFINITY)
    return (this.#listener.nowUs() - sinceUs) / 1000 > lagMsMax
  }

  #replace(kvs: readonly StoreKeyValue[], revision: number): FeedRecord[] {
    const nowUs = this.#listener.nowUs()
    const currentKeys = new Set(kvs.map(({ key }) => key.slice(objectKeys.key.length)))
    const deletedKeys = [...this.#existingKeys.keys()].filter(key => !currentKeys.has(key))
    const changed = kvs.filter(
      ({ key, modRevision }) => this.#existingKeys.get(key.slice(objectKeys.key.length)) !== modRevision
    )
    // An older version that a restore has brought back dates from now.
    const usOf = (kv: StoreKeyValue): number =>
      kv.modRevision <= this.#revision ? nowUs : Math.max(this.#lastUs, this.#writtenUs(kv, nowUs))
    const records = changed.map(kv => this.#toRecord(usOf(kv), { type: 'put', kv }))
    this.#revision = revision
    return this.#reportRecords([
      ...deletedKeys.map(key => ({ what: 'object', atUs: nowUs, revision, key, object: null }) as const),
      ...records
    ])
  }

  #reportEvents(events: readonly StoreEvent[]): void {
    const nowUs = this.#listener.nowUs()
    const records = events.map(event => {
      const writtenUs = this.#listener.usOfRevision(event.kv.modRevision, () => nowUs)
      this.#lastUs = Math.max(this.#lastUs, writtenUs)
      return this.#toRecord(this.#lastUs, event)
    })
    this.#reportRecords(records)
  }

  #reportRecords(records: readonly (FeedRecord | undefined)[]): FeedRecord[] {
    const reported = records.filter(record => record !== undefined)
    for (const record of reported) {
      this.#reportedKeys?.add(record.key)
      this.#lastUs = Math.max(this.#lastUs, record.atUs) // A later revision must never get an earlier time.
      if (record.what === 'object' && record.object === null) this.#existingKeys.delete(record.key)
      else this.#existingKeys.set(record.key, record.revision)
    }
    if (reported.length > 0) this.#listener.onChanges(reported)
    return reported
  }

  #writtenUs(kv: StoreKeyValue, nowUs: number): number {
    return this.#listener.usOfRevision(kv.modRevision, () => Math.min(nowUs, this.#estimateWrittenUs(kv)))
  }

  /**
   * Estimates when the object was last written from the latest timestamp in its managed fields. Those are cut off to
   * the second.
   */
  #estimateWrittenUs({ value }: StoreKeyValue): number {
    const times = decoder.decode(decodePackedValue(value)).matchAll(/"time":"([\dTZ:-]{20})"/g)
    const newest = times.reduce((last, [, time = '']) => (time > last ? time : last), '')
    const clusterMs = parseTime(newest)
    return clusterMs === undefined ? 0 : this.#listener.usAt(clusterMs)
  }

  #toRecord(atUs: number, event: StoreEvent): FeedRecord | undefined {
    const { type, kv } = event
    if (type === 'put' && kv.key.startsWith(objectKeys.key)) {
      const key = kv.key.slice(objectKeys.key.length)
      const text = formatObjectLine(atUs, key, kv)
      if (text !== undefined) return { what: 'object text', atUs, key, revision: kv.modRevision, text }
    }
    return decodeStoreEvent(atUs, event)
  }
}
