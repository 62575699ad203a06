// An informer keeps a live copy of a collection and notifies handlers of changes. It combines client-go's reflector and
// shared informer.
//
// Handlers see the changes of each object in revision order, at most once, and after the store has been updated.
// Intermediate states may be skipped, because a relist returns only the newest, but the final state never is. A
// deletion that the watch missed is reported with the last known state and `finalStateKnown: false`.
//
// The informer lists the collection and watches from the list's revision. If the stream ends, the server cannot be
// reached or it responds with 429, the informer resumes from the last revision that it saw. It relists:
// - after any other error, such as `410 Expired` or an object that the server could not convert;
// - after a watch that is reset, whose connection is lost, or that ends at once without an event.
//
// A delta that does not match the cached state means that an event is missing, as after a restore. client-go cannot
// notice that, so the informer does not relist either. It resumes with a watch that has whole objects.
//
// A relist accepts any state that is not older than the last revision seen. If the server cannot serve that, the
// informer asks for the latest state. `informer-retries.ts` decides how long it waits between attempts.
//
// While a handler runs, `ctx.attribution` names the write that it is told of.
//
// There is no bound on staleness: a disconnected informer keeps serving its cached objects.

import {
  type CacheArrival,
  connectionLost,
  type Flow,
  type FlowHandle,
  type Inspector,
  type Source,
  type StreamBatch,
  unattributed
} from '../../runtime/actor/index.js'
import { deletionOf, writeOf } from '../aspects/index.js'
import {
  type ApiList,
  type ApiObject,
  apiVersionOf,
  formatHistoryKind,
  hasOwnerOrDeletionState,
  objectKey
} from '../object/index.js'
import type { ApiClient, ClientContext, ListOptions } from './api-client.js'
import { startupMs } from './api-connection.js'
import type { ApiRef, MetadataOnlyMode } from './api-protocol.js'
import { type Indexer, type Lister, ObjectStore } from './informer-cache.js'
import { InformerRetries, isCausedByOutage } from './informer-retries.js'
import { pageSize } from './pager.js'
import type { Resource } from './resource.js'
import { type ApiError, type ApiResult, isExpired, isTooLargeRevision, statusError, transportError } from './result.js'
import { ObjectDeduplicator } from './structural-sharing.js'
import {
  decodeInformerEvents,
  decodeMetadataEvents,
  type InformerEvent,
  withoutManagedFields
} from './watch-decoder.js'

export interface ResourceEventHandler<T> {
  /** `initial` is true if the object was part of the informer's initial list. */
  add?(object: T, initial: boolean): void
  update?(old: T, object: T): void
  delete?(object: T, finalStateKnown: boolean): void
  /**
   * Called after each list, once the resulting changes have been reported. Changes between the last event and the list
   * may have been skipped.
   */
  listed?(): void
}

export interface InformerOptions<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly namespace?: string | undefined
  readonly labelSelector?: string | undefined
  readonly fieldSelector?: string | undefined
  readonly indexers?: Readonly<Record<string, Indexer<T>>>
  /**
   * Caches only `{apiVersion, kind, metadata}` of each object, without `managedFields`, like a PartialObjectMetadata.
   */
  readonly metadataOnly?: boolean
  /**
   * Together with `metadataOnly`, caches only objects that have an owner reference or a finalizer, or are being
   * deleted. `update` is also called when an object stops meeting this condition. `delete` is called for uncached
   * objects too, unless a relist skipped their deletion.
   */
  readonly gcRelevantOnly?: boolean
  /**
   * How often, on the cluster clock, `update` is called for every cached object even though it is unchanged. By default
   * there is no resync.
   */
  readonly resyncMs?: number
}

/** Describes why an informer cannot list or watch its collection. */
export interface InformerFailure {
  readonly error: ApiError // The most recent error.
  readonly sinceMs: number // When the first failed attempt started, on the monotonic clock.
  readonly count: number // The number of consecutive failed attempts.
}

/** How a watch ended. After `resume` the next one starts at once, and after `retry` it starts after a wait. */
interface WatchEnd {
  readonly next: 'resume' | 'retry' | 'relist' | 'resumeWithoutDeltas'
  readonly error?: ApiError
}

/** As in client-go, a watch without events has failed if it ends sooner than this. */
const watchMsMin = 1_000
const arrivalsMax = 16
const listTimeoutMs = 60_000
/** As in client-go, a watch lasts 5 to 10 minutes, so that watches are periodically rebalanced across API servers. */
const watchSecondsMin = 300

const metadataModeOf = ({
  metadataOnly = false,
  gcRelevantOnly = false
}: Pick<InformerOptions<ApiObject>, 'metadataOnly' | 'gcRelevantOnly'>): MetadataOnlyMode =>
  metadataOnly && gcRelevantOnly ? 'tied' : metadataOnly

/** As in client-go, only a refused or closed connection, or a 429, leaves the informer's revision in use. */
const endAfter = (error: ApiError): WatchEnd => ({
  next:
    error.code === 429 || (error.code === 0 && error.reason !== connectionLost && !isExpired(error))
      ? 'retry'
      : 'relist',
  error
})

export class Informer<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: InformerOptions<T>
  readonly #store: ObjectStore<T>
  readonly #handlers: ResourceEventHandler<T>[] = []
  #syncCallbacks: (() => void)[] = []
  #flows: FlowHandle[] = []
  #revision = '' // The revision of the last list, event or bookmark.
  #listed = false
  #needsList = true
  #changedRevision = '' // The revision of the last event that was no bookmark.
  readonly #arrivals: CacheArrival[] = []
  #isRevisionUnavailable = false // Whether the server could not list at `#revision`.
  #failure: InformerFailure | undefined
  #watchedServer: ApiRef | undefined
  #stopInspections: (() => void) | undefined
  /** The numbers of lists and watches that this informer has started. A consistent list is one of the latest state. */
  readonly counters = { lists: 0, consistentLists: 0, watches: 0 }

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

  /** Whether the initial list has completed. */
  get synced(): boolean {
    return this.#listed
  }

  /** This is undefined while the informer is healthy, and before its first attempt has finished. */
  get failure(): InformerFailure | undefined {
    return this.#failure
  }

  /** Whether the informer receives all changes to all objects of its kind. */
  get isUnfiltered(): boolean {
    const { namespace, labelSelector, fieldSelector, gcRelevantOnly } = this.#options
    return (
      namespace === undefined && labelSelector === undefined && fieldSelector === undefined && gcRelevantOnly !== true
    )
  }

  get resourceVersion(): string {
    return this.#revision
  }

  /** A handler that is added after the initial list immediately receives an `add` call for every cached object. */
  addHandler(handler: ResourceEventHandler<T>): void {
    this.#handlers.push(handler)
    if (!this.#listed) return
    const outer = this.#ctx.attribution
    for (const object of this.#store.values()) {
      this.#attributeTo(object)
      handler.add?.(object, true)
    }
    this.#ctx.attribution = outer
    handler.listed?.()
  }

  /** Calls `callback` when the initial list has completed, or immediately if it already has. */
  whenSynced(callback: () => void): void {
    if (this.#listed) callback()
    else this.#syncCallbacks.push(callback)
  }

  start(): void {
    if (this.#flows.length > 0) return
    this.#stopInspections = this.#ctx.onInspect(this.#inspect)
    this.#flows = [this.#ctx.run(this.#listAndWatch())]
    if (this.#options.resyncMs !== undefined) this.#flows.push(this.#ctx.run(this.#resync(this.#options.resyncMs)))
  }

  /** This must not be called from one of this informer's handlers. */
  stop(): void {
    for (const run of this.#flows) run.cancel()
    this.#flows = []
    this.#stopInspections?.()
  }

  readonly #inspect: Inspector = ({ caches, apiservers }) => {
    const { resource, namespace, labelSelector, fieldSelector, gcRelevantOnly } = this.#options
    const selectors = [labelSelector, fieldSelector, gcRelevantOnly === true ? 'with owners or finalizers' : undefined]
    apiservers.push(this.#client.connection.apiserver)
    caches.push({
      kind: formatHistoryKind(resource.kind, resource.group),
      namespace,
      selector: selectors.filter(selector => selector !== undefined).join(','),
      revision: Number(this.#revision),
      changedRevision: Number(this.#changedRevision),
      arrivals: [...this.#arrivals],
      objects: this.#store.size,
      apiserver: this.#watchedServer,
      error: this.#failure?.error.message
    })
  }

  #recordArrival(): void {
    const from = this.#arrivals.at(-1)?.to ?? 0
    this.#arrivals.push({ from, to: Number(this.#revision), atMs: this.#ctx.clusterMs })
    if (this.#arrivals.length > arrivalsMax) this.#arrivals.shift()
  }

  #attributeTo(object: T): void {
    if (this.#ctx.keepsHistory) this.#ctx.attribution = { causes: [writeOf(object)] }
  }

  *#listAndWatch(): Flow<void> {
    this.#ctx.attribution = unattributed
    const retries = new InformerRetries(this.#ctx, this.#client)
    const startedMs = this.#ctx.nowMs
    for (let acceptsDeltas = true; ;) {
      const listError = this.#needsList ? yield* this.#list() : undefined
      if (listError !== undefined) {
        const isStarting = !this.#listed && this.#ctx.nowMs - startedMs < startupMs
        yield* isStarting && isCausedByOutage(listError) ? retries.waitBriefly() : retries.wait()
        continue
      }
      const { next, error }: WatchEnd = yield* this.#watch(acceptsDeltas)
      acceptsDeltas = next !== 'resumeWithoutDeltas'
      this.#needsList = next === 'relist'
      if (next === 'resume') retries.recordProgress()
      else if (next === 'retry') yield* retries.waitToWatch(error)
      else if (next === 'relist') yield* retries.wait()
      else yield* retries.waitBriefly()
    }
  }

  #recordFailure(error: ApiError, startedMs: number): void {
    this.#failure = { error, sinceMs: this.#failure?.sinceMs ?? startedMs, count: (this.#failure?.count ?? 0) + 1 }
  }

  // Listing -----------------------------------------------------------------------------------------

  /** Returns the error if the list failed. */
  *#list(): Flow<ApiError | undefined> {
    const startedMs = this.#ctx.nowMs
    const version = this.#listVersion()
    let error = yield* this.#listAt(version)
    if (error !== undefined && version !== undefined && (isExpired(error) || isTooLargeRevision(error))) {
      this.#isRevisionUnavailable = true
      error = yield* this.#listAt(undefined)
    }
    if (error === undefined) return undefined
    const { reason, message } = error
    if (message !== this.#failure?.error.message)
      this.#ctx.log('list failed', { resource: this.resource.plural, reason, message })
    this.#recordFailure(error, startedMs)
    return error
  }

  /** Returns the oldest version that the next list accepts, or undefined if it needs the latest state. */
  #listVersion(): string | undefined {
    if (this.#isRevisionUnavailable) return undefined
    if (this.#revision !== '') return this.#revision
    return this.#client.informerOptions.startsFromCache === true ? '0' : undefined
  }

  *#listAt(version: string | undefined): Flow<ApiError | undefined> {
    const { resource, namespace, labelSelector, fieldSelector } = this.#options
    const heads = metadataModeOf(this.#options)
    const items: T[] = []
    const deduplicator = new ObjectDeduplicator()
    let continueToken: string | undefined
    let limit: number | undefined = pageSize
    this.counters.lists++
    if (version === undefined) this.counters.consistentLists++
    for (;;) {
      const resourceVersion = continueToken === undefined ? version : undefined
      const selection: ListOptions = {
        namespace,
        labelSelector,
        fieldSelector,
        resourceVersion,
        // Together with a limit, a version would otherwise ask for exactly that state.
        resourceVersionMatch: resourceVersion === undefined || resourceVersion === '0' ? undefined : 'NotOlderThan',
        limit,
        continue: continueToken,
        timeoutMs: listTimeoutMs,
        heads,
        light: true
      }
      const result: ApiResult<ApiList<T>> = yield* this.#client.list(resource, selection)
      if (!result.ok) {
        if (continueToken === undefined || !isExpired(result.error)) return result.error
        // The revision of the paginated list has been compacted. Start over without pagination.
        items.length = 0
        continueToken = undefined
        limit = undefined
        continue
      }
      for (const item of result.value.items)
        items.push(deduplicator.deduplicate(this.#toCachedForm(withoutManagedFields(item))))
      continueToken = result.value.metadata.continue
      if (continueToken === undefined || continueToken === '') {
        this.#needsList = false
        this.#isRevisionUnavailable = false
        this.#replace(items, result.value.metadata.resourceVersion ?? '')
        return undefined
      }
    }
  }

  #replace(items: readonly T[], revision: string): void {
    const present = new Set(items.map(item => objectKey(item.metadata)))
    for (const key of [...this.#store.keys()]) if (!present.has(key)) this.#remove(key, undefined)
    for (const item of items) this.#addOrUpdate(objectKey(item.metadata), item, !this.#listed, true)
    this.#ctx.attribution = unattributed
    this.#revision = revision
    this.#recordArrival()
    for (const handler of this.#handlers) handler.listed?.()
    if (this.#listed) return
    this.#listed = true
    const callbacks = this.#syncCallbacks
    this.#syncCallbacks = []
    for (const callback of callbacks) callback()
  }

  // Watching ----------------------------------------------------------------------------------------

  *#watch(acceptsDeltas: boolean): Flow<WatchEnd> {
    const { resource, namespace, labelSelector, fieldSelector } = this.#options
    const heads = metadataModeOf(this.#options)
    this.counters.watches++
    const opened = yield* this.#client.watch(resource, {
      namespace,
      labelSelector,
      fieldSelector,
      heads,
      light: acceptsDeltas,
      resourceVersion: this.#revision,
      allowWatchBookmarks: true,
      timeoutSeconds: Math.floor(watchSecondsMin * (1 + this.#ctx.random()))
    })
    if (!opened.ok) {
      const { error } = opened
      if (!isExpired(error)) this.#recordFailure(error, this.#ctx.nowMs)
      // As in client-go, an attempt that has timed out is repeated without a further wait.
      return error.reason === 'timeout' ? { next: 'resume' } : endAfter(error)
    }
    this.#failure = undefined
    const { source, apiserver } = opened.value
    this.#watchedServer = apiserver
    try {
      return yield* this.#consume(source)
    } finally {
      this.#watchedServer = undefined
      source.close()
    }
  }

  *#consume(source: Source<Uint8Array>): Flow<WatchEnd> {
    const startedMs = this.#ctx.nowMs
    let hasEvents = false
    const hasWorked = (): boolean => hasEvents || this.#ctx.nowMs - startedMs >= watchMsMin
    for (;;) {
      const batch: StreamBatch<Uint8Array> = yield* source.next()
      switch (batch.kind) {
        case 'items':
          hasEvents = true
          for (const item of batch.items) {
            const end = this.#handleEvents(item)
            if (end !== undefined) return end
          }
          break
        case 'end':
          return { next: hasWorked() ? 'resume' : 'relist' }
        case 'failed':
          if (batch.error.code === 'reset' || endAfter(transportError(batch.error)).next === 'relist')
            return { next: 'relist' }
          return { next: hasWorked() ? 'resume' : 'retry' }
      }
    }
  }

  #handleEvents(item: Uint8Array): WatchEnd | undefined {
    const read = this.#options.metadataOnly === true ? decodeMetadataEvents : decodeInformerEvents
    for (const event of read<T>(item)) {
      const { type, object } = event
      if (type === 'ERROR') {
        const error = statusError((object as { code?: number }).code ?? 500, object)
        if (!isExpired(error))
          this.#ctx.log('watch failed', {
            resource: this.resource.plural,
            reason: error.reason,
            message: error.message
          })
        return endAfter(error)
      }
      const revision = object.metadata.resourceVersion
      if (type !== 'BOOKMARK' && !this.#apply(event)) {
        this.#ctx.log('watch has a gap', { resource: this.resource.plural, key: event.key, since: event.since })
        return { next: 'resumeWithoutDeltas' }
      }
      if (revision !== undefined) this.#revision = revision
      if (type === 'BOOKMARK') continue
      this.#changedRevision = this.#revision
      this.#recordArrival()
    }
    return undefined
  }

  /** Returns false if an earlier event is missing. */
  #apply(event: InformerEvent<T>): boolean {
    const { type, key } = event
    const old = this.#store.get(key)
    const object = event.applyTo(old)
    // A duplicate event does not indicate a gap.
    if (object === undefined) return old === undefined ? type === 'DELETED' : !isNewer(event.object, old)
    if (type === 'DELETED') this.#remove(key, this.#toCachedForm(object))
    else this.#addOrUpdate(key, this.#toCachedForm(object), false)
    return true
  }

  // The store and its handlers ------------------------------------------------------------------------

  /**
   * A listed object replaces the cached one even if it is older, because restoring etcd with a bumped revision brings
   * older objects back.
   */
  #addOrUpdate(key: string, object: T, initial: boolean, isListed = false): void {
    const old = this.#store.get(key)
    if (old !== undefined && !isNewer(object, old) && !(isListed && isNewer(old, object))) return
    const shouldCache = this.#options.gcRelevantOnly !== true || hasOwnerOrDeletionState(object)
    if (shouldCache) this.#store.set(object, key)
    else this.#store.delete(key)
    if (old === undefined && !shouldCache) return
    this.#attributeTo(object)
    this.#client.failures?.end(object)
    // A different UID means that the object was deleted and recreated, even though a relist does not show the deletion.
    if (old !== undefined && old.metadata.uid !== object.metadata.uid) {
      for (const handler of this.#handlers) handler.delete?.(old, false)
      if (shouldCache) for (const handler of this.#handlers) handler.add?.(object, initial)
    } else if (old !== undefined) for (const handler of this.#handlers) handler.update?.(old, object)
    else for (const handler of this.#handlers) handler.add?.(object, initial)
  }

  #remove(key: string, finalState: T | undefined): void {
    const old = this.#store.delete(key)
    const deletedObject = old === undefined && this.#options.gcRelevantOnly !== true ? undefined : (finalState ?? old)
    if (deletedObject === undefined) return
    this.#client.failures?.end(deletedObject)
    if (finalState === undefined) this.#ctx.attribution = { causes: [deletionOf(deletedObject)] }
    else this.#attributeTo(finalState)
    for (const handler of this.#handlers) handler.delete?.(deletedObject, finalState !== undefined)
  }

  // Fills in `apiVersion` and `kind`, which list items lack. With `metadataOnly`, it also drops all other fields but
  // the metadata.
  #toCachedForm(object: T): T {
    const { kind } = this.resource
    const apiVersion = object.apiVersion ?? apiVersionOf(this.resource)
    if (this.#options.metadataOnly !== true) {
      if (object.kind === undefined || object.apiVersion === undefined) return { ...object, apiVersion, kind }
      return object
    }
    // The metadata is not copied, so all informers for this kind in this thread share it.
    return { apiVersion, kind: object.kind ?? kind, metadata: object.metadata } as T
  }

  *#resync(periodMs: number): Flow<void> {
    this.#ctx.attribution = unattributed
    for (;;) {
      yield { step: 'sleep', clock: 'cluster', delayMs: periodMs }
      for (const object of this.#store.values()) for (const handler of this.#handlers) handler.update?.(object, object)
    }
  }
}

/**
 * Compares resource versions as decimal numbers, as upstream does since 1.34. If either is missing, the object counts
 * as newer.
 */
function isNewer(object: ApiObject, old: ApiObject): boolean {
  const revision = object.metadata.resourceVersion
  const oldRevision = old.metadata.resourceVersion
  if (revision === undefined || oldRevision === undefined) return true
  return Number(revision) > Number(oldRevision)
}
