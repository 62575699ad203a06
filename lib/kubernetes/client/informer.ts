// Informer: a live copy of a collection, and who is told of its changes. client-go's reflector and shared informer in one.
//
// Guarantee: handlers see each object's changes in the order of its revisions, none twice, each after the store has it. States
// in between may be skipped (a relist shows only the newest), the last one never. A deletion that was not seen happening is told
// with `finalStateKnown: false` and the last state known. It lists, watches from the list's revision, and after a failure of
// the stream resumes from the last revision seen without a new list; it lists again only after `410 Expired`, or
// after an event that the server could not send, such as one of an object that it cannot convert. A delta that does not fit the state
// it has shows that an event is missing: then it lists again, too.
// It says nothing about how old the copy is: a cut-off informer serves what it had.

import type { Batch, Flow, Running, Source } from '../../runtime/actor/index.js'
import { type ApiObject, apiVersionOf, isTied, objectKey } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import type { ApiRef, Heads } from './api-protocol.js'
import { BackOff } from './back-off.js'
import { type Indexer, type Lister, ObjectStore } from './object-store.js'
import { pageItems } from './pages.js'
import type { Resource } from './resource.js'
import { type ApiError, isExpired, statusError } from './result.js'
import { Sharing } from './sharing.js'
import { headEvents, type InformerEvent, lightEvents, withoutManagedFields } from './watch-lines.js'

export interface Handler<T> {
  /** `initial`: it was there when the informer first listed. */
  add?(object: T, initial: boolean): void
  update?(old: T, object: T): void
  delete?(object: T, finalStateKnown: boolean): void
  /** The collection was listed: what happened since the last event may have been passed over. Called after the changes that the list shows. */
  listed?(): void
}

export interface InformerOptions<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly namespace?: string | undefined
  readonly labelSelector?: string | undefined
  readonly fieldSelector?: string | undefined
  readonly indexers?: Readonly<Record<string, Indexer<T>>>
  /** Keeps `{apiVersion, kind, metadata}` of each object, without managedFields: a PartialObjectMetadata. */
  readonly metadataOnly?: boolean
  /**
   * With `metadataOnly`: keeps only objects that name an owner, have a finalizer, or are being deleted. `update` tells when one is so no more. `delete`
   * tells of every object, but for those that were gone when the collection was listed anew.
   */
  readonly tiedOnly?: boolean
  /** Tells handlers of every object, as an update from itself to itself, this often by the cluster's clock. Default: never. */
  readonly resyncMs?: number
}

/** Why an informer cannot follow its collection. */
export interface InformerFailure {
  readonly error: ApiError // The latest.
  readonly sinceMs: number // When the first of these attempts began, on the real clock.
  readonly count: number // Attempts in a row.
}

const retryLimits = { baseMs: 10, maxMs: 1_000 } // client-go: 0.8 to 30 s; here a restarted apiserver is back in tenths of a second.
const listTimeoutMs = 60_000
const watchSecondsMin = 300 // A watch lasts 5 to 10 minutes, as client-go asks for, so that watches spread over apiservers again.
const idleMs = 15_000 // Without any event, bookmark or end: is the apiserver still there?

const headsOf = ({ metadataOnly = false, tiedOnly = false }: Pick<InformerOptions<ApiObject>, 'metadataOnly' | 'tiedOnly'>): Heads =>
  metadataOnly && tiedOnly ? 'tied' : metadataOnly

export class Informer<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: InformerOptions<T>
  readonly #store: ObjectStore<T>
  readonly #handlers: Handler<T>[] = []
  #onSync: (() => void)[] = []
  #runs: Running[] = []
  #revision = '' // From the last list, event or bookmark.
  #listed = false
  #failure: InformerFailure | undefined
  /** How often it listed and how often it opened a watch. */
  readonly counters = { lists: 0, watches: 0 }

  constructor(ctx: ClientContext, client: ApiClient, options: InformerOptions<T>) {
    this.resource = options.resource
    this.#ctx = ctx
    this.#client = client
    this.#options = options
    this.#store = new ObjectStore(options.indexers)
  }

  get store(): Lister<T> {
    return this.#store
  }

  /** Whether the store has held the whole collection once. */
  get synced(): boolean {
    return this.#listed
  }

  /** Undefined while it works, and until its first attempt is over. */
  get failure(): InformerFailure | undefined {
    return this.#failure
  }

  /** Whether it is told of every change of every object of its kind. */
  get isUnfiltered(): boolean {
    const { namespace, labelSelector, fieldSelector, tiedOnly } = this.#options
    return namespace === undefined && labelSelector === undefined && fieldSelector === undefined && tiedOnly !== true
  }

  get resourceVersion(): string {
    return this.#revision
  }

  /** Handlers added later are first told of every object already known. */
  addHandler(handler: Handler<T>): void {
    this.#handlers.push(handler)
    if (!this.#listed) return
    for (const object of this.#store.values()) handler.add?.(object, true)
    handler.listed?.()
  }

  /** Calls back once the store is whole: at once if it is. */
  whenSynced(callback: () => void): void {
    if (this.#listed) callback()
    else this.#onSync.push(callback)
  }

  start(): void {
    if (this.#runs.length > 0) return
    this.#runs = [this.#ctx.run(this.#follow())]
    if (this.#options.resyncMs !== undefined) this.#runs.push(this.#ctx.run(this.#resync(this.#options.resyncMs)))
  }

  /** Not to be called by a handler of this informer. */
  stop(): void {
    for (const run of this.#runs) run.cancel()
    this.#runs = []
  }

  *#follow(): Flow<void> {
    const backOff = new BackOff(retryLimits, this.#ctx.random)
    for (;;) {
      if (this.#revision === '' && !(yield* this.#list())) {
        yield { step: 'sleep', clock: 'real', delayMs: backOff.nextMs() }
        continue
      }
      const end = yield* this.#watch()
      if (end === 'progress') backOff.reset()
      if (end === 'expired') this.#revision = ''
      if (end !== 'progress') yield { step: 'sleep', clock: 'real', delayMs: backOff.nextMs() }
    }
  }

  #failed(error: ApiError, beganMs: number): void {
    this.#failure = { error, sinceMs: this.#failure?.sinceMs ?? beganMs, count: (this.#failure?.count ?? 0) + 1 }
  }

  // Listing -----------------------------------------------------------------------------------------

  // From the store's newest revision, never from a cache that may lie behind what was already seen.
  *#list(): Flow<boolean> {
    const { resource, namespace, labelSelector, fieldSelector } = this.#options
    const heads = headsOf(this.#options)
    const items: T[] = []
    const sharing = new Sharing()
    let page: string | undefined
    let limit: number | undefined = pageItems
    const beganMs = this.#ctx.nowMs
    this.counters.lists++
    for (;;) {
      const selection = { namespace, labelSelector, fieldSelector, limit, continue: page, timeoutMs: listTimeoutMs, heads, light: true }
      const result = yield* this.#client.list(resource, selection)
      if (!result.ok) {
        if (limit === undefined || !isExpired(result.error)) {
          const { reason, message } = result.error
          if (message !== this.#failure?.error.message) this.#ctx.log('list failed', { resource: resource.plural, reason, message })
          this.#failed(result.error, beganMs)
          return false
        }
        // The pages' revision was compacted away meanwhile: once more, in one piece.
        items.length = 0
        page = undefined
        limit = undefined
        continue
      }
      for (const item of result.value.items) items.push(sharing.of(this.#kept(withoutManagedFields(item))))
      page = result.value.metadata.continue
      if (page === undefined || page === '') {
        this.#replace(items, result.value.metadata.resourceVersion ?? '')
        return true
      }
    }
  }

  #replace(items: readonly T[], revision: string): void {
    const present = new Set(items.map(item => objectKey(item.metadata)))
    for (const key of [...this.#store.keys()]) if (!present.has(key)) this.#forget(key, undefined)
    for (const item of items) this.#take(objectKey(item.metadata), item, !this.#listed, true)
    this.#revision = revision
    for (const handler of this.#handlers) handler.listed?.()
    if (this.#listed) return
    this.#listed = true
    const callbacks = this.#onSync
    this.#onSync = []
    for (const callback of callbacks) callback()
  }

  // Watching ----------------------------------------------------------------------------------------

  *#watch(): Flow<'progress' | 'failed' | 'expired'> {
    const { resource, namespace, labelSelector, fieldSelector } = this.#options
    const heads = headsOf(this.#options)
    this.counters.watches++
    const opened = yield* this.#client.watch(resource, {
      namespace,
      labelSelector,
      fieldSelector,
      heads,
      light: true,
      resourceVersion: this.#revision,
      allowWatchBookmarks: true,
      timeoutSeconds: Math.floor(watchSecondsMin * (1 + this.#ctx.random()))
    })
    if (!opened.ok && isExpired(opened.error)) return 'expired'
    if (!opened.ok) {
      this.#failed(opened.error, this.#ctx.nowMs)
      return 'failed'
    }
    this.#failure = undefined
    const { source, apiserver } = opened.value
    try {
      return yield* this.#consume(source, apiserver)
    } finally {
      source.close()
    }
  }

  *#consume(source: Source<Uint8Array>, apiserver: ApiRef): Flow<'progress' | 'failed' | 'expired'> {
    let progress = false
    for (;;) {
      const batch: Batch<Uint8Array> = yield* source.next(idleMs)
      switch (batch.kind) {
        case 'items':
          progress = true
          this.#client.heardFrom(apiserver)
          for (const item of batch.items) {
            const error = this.#events(item)
            if (error !== undefined) return error
          }
          break
        case 'idle':
          if (!(yield* this.#client.isAlive(apiserver, idleMs))) return 'failed'
          progress = true
          break
        case 'end':
          return progress ? 'progress' : 'failed'
        case 'failed':
          if (isExpired({ ...statusError(0, undefined), reason: batch.error.code })) return 'expired'
          if (['down', 'unreachable', 'timeout'].includes(batch.error.code)) this.#client.failedAt(apiserver)
          return progress ? 'progress' : 'failed'
      }
    }
  }

  #events(item: Uint8Array): 'failed' | 'expired' | undefined {
    const read = this.#options.metadataOnly === true ? headEvents : lightEvents
    for (const event of read<T>(item)) {
      const { type, object } = event
      if (type === 'ERROR') {
        const error = statusError((object as { code?: number }).code ?? 500, object)
        if (isExpired(error)) return 'expired'
        this.#ctx.log('watch failed', { resource: this.resource.plural, reason: error.reason, message: error.message })
        return error.code === 500 ? 'expired' : 'failed'
      }
      const revision = object.metadata.resourceVersion
      if (type !== 'BOOKMARK' && !this.#apply(event)) {
        this.#ctx.log('watch has a gap', { resource: this.resource.plural, key: event.key, since: event.since })
        return 'expired'
      }
      if (revision !== undefined) this.#revision = revision
    }
    return undefined
  }

  /** False: an event before this one is missing. */
  #apply(event: InformerEvent<T>): boolean {
    const { type, key } = event
    const old = this.#store.get(key)
    const object = event.after(old)
    // What is told again is no gap.
    if (object === undefined) return old === undefined ? type === 'DELETED' : !isNewer(event.object, old)
    if (type === 'DELETED') this.#forget(key, this.#kept(object))
    else this.#take(key, this.#kept(object), false)
    return true
  }

  // The store and its handlers ------------------------------------------------------------------------

  /** What is listed counts even if it is older: an etcd that is restored with its revision bumped brings older objects back. */
  #take(key: string, object: T, initial: boolean, isListed = false): void {
    const old = this.#store.get(key)
    if (old !== undefined && !isNewer(object, old) && !(isListed && isNewer(old, object))) return
    const isKept = this.#options.tiedOnly !== true || isTied(object)
    if (isKept) this.#store.set(object, key)
    else this.#store.delete(key)
    if (old === undefined && !isKept) return
    // A name used again was deleted in between, even if a relist did not show it.
    if (old !== undefined && old.metadata.uid !== object.metadata.uid) {
      for (const handler of this.#handlers) handler.delete?.(old, false)
      if (isKept) for (const handler of this.#handlers) handler.add?.(object, initial)
    } else if (old !== undefined) for (const handler of this.#handlers) handler.update?.(old, object)
    else for (const handler of this.#handlers) handler.add?.(object, initial)
  }

  #forget(key: string, last: T | undefined): void {
    const old = this.#store.delete(key)
    const ended = old === undefined && this.#options.tiedOnly !== true ? undefined : (last ?? old)
    if (ended !== undefined) for (const handler of this.#handlers) handler.delete?.(ended, last !== undefined)
  }

  // Items of a list do not say what they are; and what is kept is what the options ask for.
  #kept(object: T): T {
    const { kind } = this.resource
    const apiVersion = object.apiVersion ?? apiVersionOf(this.resource)
    if (this.#options.metadataOnly !== true) {
      if (object.kind === undefined || object.apiVersion === undefined) return { ...object, apiVersion, kind }
      return object
    }
    // Whoever else of this thread watches the same has the same metadata, not a copy.
    return { apiVersion, kind: object.kind ?? kind, metadata: object.metadata } as T
  }

  *#resync(everyMs: number): Flow<void> {
    for (;;) {
      yield { step: 'sleep', clock: 'cluster', delayMs: everyMs }
      for (const object of this.#store.values()) for (const handler of this.#handlers) handler.update?.(object, object)
    }
  }
}

/** Revisions are decimal numbers, as upstream's comparison since 1.34 takes them to be; without one, it counts as new. */
function isNewer(object: ApiObject, old: ApiObject): boolean {
  const revision = object.metadata.resourceVersion
  const known = old.metadata.resourceVersion
  if (revision === undefined || known === undefined) return true
  return Number(revision) > Number(known)
}
