// Feeds an informer by listing and watching its collection, as client-go's reflector does.
//
// It lists the collection and watches from the list's revision. If the stream ends, the server cannot be reached or it
// responds with 429, the reflector resumes from the last revision that it saw. It relists:
// - after any other error, such as `410 Expired` or an object that the server could not convert;
// - after a watch that is reset, whose connection is lost, or that ends at once without an event.
//
// A delta that does not match the cached state means that an event is missing, as after a restore. client-go cannot
// notice that, so this reflector does not relist either. It resumes with a watch that has whole objects.
//
// A relist accepts any state that is not older than the last revision seen. If the server cannot serve that, the
// reflector asks for the latest state. `informer-retries.ts` decides how long it waits between attempts.

import { connectionLost, type Flow, type Source, type StreamBatch } from '../../runtime/actor/index.js'
import { type ApiList, type ApiObject, apiVersionOf } from '../object/index.js'
import type { ApiClient, ClientContext, ListOptions } from './api-client.js'
import { startupMs } from './api-connection.js'
import type { ApiRef } from './api-protocol.js'
import { isNewer } from './informer-cache.js'
import type { FeedReceiver, InformerFailure, InformerFeed } from './informer-feed.js'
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

export interface ReflectorOptions<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly namespace?: string | undefined
  readonly labelSelector?: string | undefined
  readonly fieldSelector?: string | undefined
  /**
   * Caches only `{apiVersion, kind, metadata}` of each object, without `managedFields`, like a PartialObjectMetadata.
   */
  readonly metadataOnly?: boolean
}

/** How a watch ended. After `resume` the next one starts at once, and after `retry` it starts after a wait. */
interface WatchEnd {
  readonly next: 'resume' | 'retry' | 'relist' | 'resumeWithoutDeltas'
  readonly error?: ApiError
}

/** As in client-go, a watch without events has failed if it ends sooner than this. */
const watchMsMin = 1_000
const listTimeoutMs = 60_000
/** As in client-go, a watch lasts 5 to 10 minutes, so that watches are periodically rebalanced across API servers. */
const watchSecondsMin = 300

/** As in client-go, only a refused or closed connection, or a 429, leaves the informer's revision in use. */
const endAfter = (error: ApiError): WatchEnd => ({
  next:
    error.code === 429 || (error.code === 0 && error.reason !== connectionLost && !isExpired(error))
      ? 'retry'
      : 'relist',
  error
})

export class Reflector<T extends ApiObject> implements InformerFeed {
  revision = ''
  apiserver: ApiRef | undefined
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: ReflectorOptions<T>
  readonly #receiver: FeedReceiver<T>
  #needsList = true
  #isRevisionUnavailable = false // Whether the server could not list at `revision`.
  #failure: InformerFailure | undefined

  constructor(ctx: ClientContext, client: ApiClient, options: ReflectorOptions<T>, receiver: FeedReceiver<T>) {
    this.#ctx = ctx
    this.#client = client
    this.#options = options
    this.#receiver = receiver
  }

  *run(): Flow<void> {
    const retries = new InformerRetries(this.#ctx, this.#client)
    const startedMs = this.#ctx.nowMs
    for (let acceptsDeltas = true; ;) {
      const listError = this.#needsList ? yield* this.#list() : undefined
      if (listError !== undefined) {
        const isStarting = this.revision === '' && this.#ctx.nowMs - startedMs < startupMs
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
    this.#setFailure({ error, sinceMs: this.#failure?.sinceMs ?? startedMs, count: (this.#failure?.count ?? 0) + 1 })
  }

  #setFailure(failure: InformerFailure | undefined): void {
    if (failure !== this.#failure) this.#receiver.notify({ type: 'health', failure })
    this.#failure = failure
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
      this.#ctx.log('list failed', { resource: this.#options.resource.plural, reason, message })
    this.#recordFailure(error, startedMs)
    return error
  }

  /** Returns the oldest version that the next list accepts, or undefined if it needs the latest state. */
  #listVersion(): string | undefined {
    if (this.#isRevisionUnavailable) return undefined
    if (this.revision !== '') return this.revision
    return this.#client.informerOptions.startsFromCache === true ? '0' : undefined
  }

  *#listAt(version: string | undefined): Flow<ApiError | undefined> {
    const { resource, namespace, labelSelector, fieldSelector, metadataOnly: heads } = this.#options
    const items: T[] = []
    const deduplicator = new ObjectDeduplicator()
    let continueToken: string | undefined
    let limit: number | undefined = pageSize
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
        this.revision = result.value.metadata.resourceVersion ?? ''
        this.#receiver.notify({ type: 'list', objects: items, revision: this.revision })
        return undefined
      }
    }
  }

  // Watching ----------------------------------------------------------------------------------------

  *#watch(acceptsDeltas: boolean): Flow<WatchEnd> {
    const { resource, namespace, labelSelector, fieldSelector, metadataOnly: heads } = this.#options
    const opened = yield* this.#client.watch(resource, {
      namespace,
      labelSelector,
      fieldSelector,
      heads,
      light: acceptsDeltas,
      resourceVersion: this.revision,
      allowWatchBookmarks: true,
      timeoutSeconds: Math.floor(watchSecondsMin * (1 + this.#ctx.random()))
    })
    if (!opened.ok) {
      const { error } = opened
      if (!isExpired(error)) this.#recordFailure(error, this.#ctx.nowMs)
      // As in client-go, an attempt that has timed out is repeated without a further wait.
      return error.reason === 'timeout' ? { next: 'resume' } : endAfter(error)
    }
    this.#setFailure(undefined)
    const { source, apiserver } = opened.value
    this.apiserver = apiserver
    try {
      return yield* this.#consume(source)
    } finally {
      this.apiserver = undefined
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
            resource: this.#options.resource.plural,
            reason: error.reason,
            message: error.message
          })
        return endAfter(error)
      }
      const revision = object.metadata.resourceVersion
      if (type !== 'BOOKMARK' && !this.#apply(event)) {
        this.#ctx.log('watch has a gap', {
          resource: this.#options.resource.plural,
          key: event.key,
          since: event.since
        })
        return { next: 'resumeWithoutDeltas' }
      }
      if (revision !== undefined) this.revision = revision
    }
    return undefined
  }

  /** Returns false if an earlier event is missing. */
  #apply(event: InformerEvent<T>): boolean {
    const { type, key } = event
    const old = this.#receiver.cached(key)
    const object = event.applyTo(old)
    // A duplicate event does not indicate a gap.
    if (object === undefined) return old === undefined ? type === 'DELETED' : !isNewer(event.object, old)
    this.#receiver.notify({ type: type === 'DELETED' ? 'delete' : 'put', key, object: this.#toCachedForm(object) })
    return true
  }

  // Fills in `apiVersion` and `kind`, which list items lack. With `metadataOnly`, it also drops all other fields but
  // the metadata.
  #toCachedForm(object: T): T {
    const { resource } = this.#options
    const { kind } = resource
    const apiVersion = object.apiVersion ?? apiVersionOf(resource)
    if (this.#options.metadataOnly !== true) {
      if (object.kind === undefined || object.apiVersion === undefined) return { ...object, apiVersion, kind }
      return object
    }
    // The metadata is not copied, so all informers for this kind in this thread share it.
    return { apiVersion, kind: object.kind ?? kind, metadata: object.metadata } as T
  }
}
