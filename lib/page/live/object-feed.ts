// Object feed: every object of a cluster, how it became so, and what it becomes, from the store itself: of all kinds, and while no apiserver runs.
//
// Guarantee: each revision of an object is told once, in order, whatever becomes of the member that tells it. Where the store has compacted what it
// had not told yet, or the feed has fallen far behind, the present state follows, with what was deleted meanwhile.
//
// What a Secret holds is not told: pictures and saved traces are passed on.
//
// What happened before somebody looked has no time of its own: an object says itself, to the second, when it was last written.

import type { StoreClient } from '../../kubernetes/apiserver/index.js'
import { parseTime } from '../../kubernetes/object/index.js'
import { type Flow, open, sleep } from '../../runtime/actor/index.js'
import { unpacked } from '../../runtime/std/index.js'
import { discreet, type ObjectRecord } from '../../runtime/trace/index.js'
import type { StoreEvent, StoreKeyValue } from '../../store/storage/index.js'
import { objectLine, storedObject } from '../chronicle/index.js'
import type { ObjectText } from '../stream/index.js'

type Told = ObjectRecord | ObjectText

export interface ObjectListener {
  readonly nowMs: number
  /** The present moment of the trace. */
  nowUs(): number
  /** The moment of the trace at which the cluster's clock showed that. */
  usAt(clusterMs: number): number
  objects(records: readonly Told[]): void
}

const objects = { key: '/registry/', end: '/registry0' }
/** Not only objects: so every revision shows itself, and a member that is behind shows by its silence. */
const everyKey = { key: '\0', end: '\0' }
const revisionsMax = 4096 // Of what was before.
/** After so long it skips to the present: while it replays the past, and while it lags. */
const replayMsMax = 1_500
const behindMsMax = 10_000
const checkMs = 500
const loadDeadlineMs = 10_000
const openTimeoutMs = 2_000
const idleMs = 1_000
const reopenDelayMs = 50
const watchWindow = 1024
const restMs = 100 // Nobody sees more than ten pictures a second of what happens; a sentence a tenth of a second later is no worse.
const decoder = new TextDecoder()

/** What names an object that is there. */
export interface Named {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
}

export class ObjectFeed {
  readonly #store: StoreClient
  readonly #listener: ObjectListener
  readonly #known = new Set<string>()
  #revision = 0
  #pastRevision = 0 // What came up to here happened before somebody looked.
  #lastUs = 0
  /** The store had that revision at that moment. */
  #checked = { revision: 0, atUs: 0 }

  constructor(store: StoreClient, listener: ObjectListener) {
    this.#store = store
    this.#listener = listener
  }

  get hasReachedPresent(): boolean {
    return this.#revision > 0 && this.#revision >= this.#pastRevision
  }

  /** The moment since which changes are missing. Undefined: the store has reported none that the feed lacks. */
  get behindSinceUs(): number | undefined {
    if (this.#revision < this.#pastRevision) return this.#lastUs
    return this.#revision < this.#checked.revision ? this.#checked.atUs : undefined
  }

  /** Keeps asking the store for its revision, to learn whether the feed lags. */
  *check(): Flow<void> {
    for (; ; yield* sleep('real', checkMs)) {
      if (this.#revision < this.#checked.revision) continue
      const current = yield* this.#store.revision(this.#listener.nowMs + openTimeoutMs)
      if (current.ok) this.#checked = { revision: current.value.revision, atUs: this.#listener.nowUs() }
    }
  }

  /** The object at that key, if there is one: `deployments/default/web`. */
  *named(key: string): Flow<Named | undefined> {
    if (!this.#known.has(key)) return undefined
    const at = objects.key + key
    const kvs = yield* this.#store.all({ key: at, end: `${at}\0` }, this.#revision, this.#listener.nowMs + openTimeoutMs)
    const object = typeof kvs === 'string' || kvs[0] === undefined ? undefined : storedObject(0, { type: 'put', kv: kvs[0] })?.object
    if (object === undefined || object === null) return undefined
    const { apiVersion, kind, metadata } = object
    const { name, namespace } = metadata
    return { apiVersion, kind, metadata: namespace === undefined ? { name } : { name, namespace } }
  }

  /** For ever. */
  *follow(): Flow<void> {
    for (;;) {
      while (!(yield* this.#load())) yield* sleep('real', reopenDelayMs)
      while (yield* this.#watch()) yield* sleep('real', reopenDelayMs)
    }
  }

  /** True: it has told how everything was at the revision it goes on from. */
  *#load(): Flow<boolean> {
    const deadlineMs = this.#listener.nowMs + loadDeadlineMs
    const current = yield* this.#store.revision(deadlineMs)
    if (!current.ok) return false
    const newest = current.value.revision
    this.#pastRevision = newest
    for (let back = this.#revision === 0 ? revisionsMax : 0; ; back >>= 1) {
      const at = Math.max(1, newest - back)
      const kvs = yield* this.#store.all(objects, at, deadlineMs)
      if (kvs === 'failed' || (kvs === 'compacted' && back === 0)) return false
      if (kvs === 'compacted') continue
      this.#replace(kvs, at)
      return true
    }
  }

  /** Until its member fails, or says nothing while others know more. False: it has to load the present again. */
  *#watch(): Flow<boolean> {
    const store = this.#store.current
    const wanted = { ...everyKey, startRevision: this.#revision + 1, packed: true, restMs }
    const opened = yield* open(store, openTimeoutMs, 'watch', wanted, watchWindow)
    if (!opened.ok) {
      this.#store.leave(store)
      return opened.error.code !== 'compacted'
    }
    const source = opened.value
    for (const openedUs = this.#listener.nowUs(); !this.#isTooSlow(openedUs); ) {
      const expected = Math.max(this.#checked.revision, this.#pastRevision)
      const batch = yield* source.next(idleMs)
      if (batch.kind === 'items') {
        this.#tell(batch.items.flatMap(({ events }) => events))
        for (const { revision } of batch.items) this.#revision = Math.max(this.#revision, revision)
      } else if (batch.kind !== 'idle' || this.#revision < expected) {
        source.close()
        this.#store.leave(store)
        return !(batch.kind === 'failed' && batch.error.code === 'compacted')
      }
    }
    source.close()
    return false
  }

  #isTooSlow(openedUs: number): boolean {
    const sinceUs = Math.max(openedUs, this.behindSinceUs ?? Number.POSITIVE_INFINITY)
    return (this.#listener.nowUs() - sinceUs) / 1000 > (this.hasReachedPresent ? behindMsMax : replayMsMax)
  }

  #replace(kvs: readonly StoreKeyValue[], revision: number): void {
    const nowUs = this.#listener.nowUs()
    const there = new Set(kvs.map(({ key }) => key.slice(objects.key.length)))
    const gone = [...this.#known].filter(key => !there.has(key))
    const changed = kvs.filter(({ modRevision }) => modRevision > this.#revision)
    this.#told([
      ...gone.map(key => ({ what: 'object', atUs: nowUs, revision, key, object: null }) as const),
      ...changed.map(kv => toldOf(Math.max(this.#lastUs, this.#writtenUs(kv, nowUs) ?? 0), { type: 'put', kv }))
    ])
    this.#revision = revision
  }

  #tell(events: readonly StoreEvent[]): void {
    const nowUs = this.#listener.nowUs()
    this.#told(
      events.map(event => {
        const isPast = event.kv.modRevision <= this.#pastRevision
        this.#lastUs = isPast ? Math.max(this.#lastUs, this.#writtenUs(event.kv, nowUs) ?? 0) : nowUs
        return toldOf(this.#lastUs, event)
      })
    )
  }

  #told(records: readonly (Told | undefined)[]): void {
    const told = records.filter(record => record !== undefined)
    for (const record of told) {
      this.#lastUs = Math.max(this.#lastUs, record.atUs) // A later revision must never get an earlier time.
      if (record.what === 'object' && record.object === null) this.#known.delete(record.key)
      else this.#known.add(record.key)
    }
    if (told.length > 0) this.#listener.objects(told)
  }

  /** The newest time at which somebody set a field of it. */
  #writtenUs({ value }: StoreKeyValue, nowUs: number): number | undefined {
    const times = decoder.decode(unpacked(value)).matchAll(/"time":"([\dTZ:-]{20})"/g)
    const newest = [...times].reduce((last, [, time = '']) => (time > last ? time : last), '')
    const clusterMs = parseTime(newest)
    return clusterMs === undefined ? undefined : Math.min(nowUs, Math.max(0, this.#listener.usAt(clusterMs)))
  }
}

function toldOf(atUs: number, event: StoreEvent): Told | undefined {
  const { type, kv } = event
  if (type === 'put' && kv.key.startsWith(objects.key)) {
    const key = kv.key.slice(objects.key.length)
    const text = objectLine(atUs, key, kv)
    if (text !== undefined) return { what: 'object text', atUs, key, text }
  }
  const record = storedObject(atUs, event)
  return record && discreet(record)
}
