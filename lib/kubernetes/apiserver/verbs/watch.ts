// Serves a watch request, from its first event to its end.
//
// The watch first sends the initial state or the past events that the client requested, as fast as the client reads
// them. In the same turn in which it catches up, it joins a `WatcherGroup` (see `watch-broadcaster.ts`) to receive live
// events, so no event is lost or sent twice.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import { watcherOf } from '../cpu/clients.js'
import { convertCachedEntries, convertEntries, isConversionReady } from '../request/conversion.js'
import type { Query } from '../request/request-info.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { ResponseSerializer } from '../request/serializer.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { entriesOfEvents } from './converted-watches.js'
import { OpenWatch, type OpenWatches, type WatchChannel } from './end-or-divert-watch.js'
import type { Registry } from './handler-dependencies.js'
import { parseListOptions } from './list-options.js'
import { checkReadable } from './list-pagination.js'
import { countSkipped, preloadSelectorValues, type Selection, selectionOf, visitSelected } from './selector-matching.js'
import { awaitLatest, awaitRevision, checkCacheIsLive, parseRevision } from './wait-for-resource-version.js'
import { type WatchBroadcaster, WatcherGroup } from './watch-broadcaster.js'

/**
 * The default of upstream's --min-request-timeout. A watch without its own timeout ends at a random time between this
 * value and twice this value, so that clients do not all reconnect at once.
 */
const watchTimeoutMs = 1_800_000
const timeoutSecondsMax = 2 ** 31
/**
 * How often a watch checks whether the server has ended it. This limits how long an ended watch keeps the watched data
 * in memory.
 */
const endPollIntervalMs = 300_000
/**
 * How often a finished watch whose output is diverted by a fault checks whether the end of the stream has reached the
 * client.
 */
const divertedPollIntervalMs = 1_000
/** The number of bytes to send before waiting for the client to read them. */
const chunkBytesMax = 256 << 10

export interface WatchContext {
  readonly registry: Registry
  readonly broadcast: WatchBroadcaster
  readonly watches: OpenWatches
}

interface WatchOptions {
  /** The `resourceVersion` query parameter, or '' if it is absent. */
  readonly version: string
  /** Whether the watch starts with an ADDED event for each existing object. */
  readonly sendsInitialEvents: boolean
  /** Whether a bookmark marks the end of the initial events. */
  readonly marksInitialEventsEnd: boolean
  readonly bookmarks: boolean
  readonly timeoutMs: number
}

/** Throws a `StatusError` only before the response has started. Later errors are sent as ERROR events. */
export function* watch(
  { registry, broadcast, watches }: WatchContext,
  call: ResourceCall,
  channel: WatchChannel
): Flow<void> {
  const { ctx } = registry
  const options = watchOptionsOf(call.query, () => ctx.random())
  const selection = selectionOf(call)
  const presentation = new ResponseSerializer(call.resource, call.accepted, call.protobuf)
  // An advance does not end a watch, because its client may be a program that keeps real time.
  const deadlineMs = ctx.realMs + options.timeoutMs
  checkCacheIsLive(registry)
  // A watch that resumes from a revision waits here only until the cache is initialized. For other watches, a failure
  // to reach the requested state is reported in the stream.
  if (!needsCurrentState(options)) yield* awaitRevision(registry, '0', call)
  checkReadable(registry, selection.prefix)
  channel.begin()
  const openWatch = new OpenWatch(broadcast, call, presentation, channel)
  watches.all.add(openWatch)
  try {
    const filtered = watches.filter?.(openWatch)
    if (filtered !== undefined) yield* filtered
    if (!openWatch.isClosed) yield* streamEvents(registry, openWatch, selection, options, deadlineMs)
    while (openWatch.isDiverted) yield* sleep('monotonic', divertedPollIntervalMs)
  } finally {
    openWatch.isClosed = true
    watches.all.delete(openWatch)
  }
}

const needsCurrentState = ({ sendsInitialEvents, version }: WatchOptions): boolean =>
  sendsInitialEvents || version === ''

function* streamEvents(
  registry: Registry,
  openWatch: OpenWatch,
  selection: Selection,
  options: WatchOptions,
  deadlineMs: number
): Flow<void> {
  const { ctx } = registry
  const { call, serializer } = openWatch
  try {
    const missedRevision = options.version === '' ? yield* awaitLatest(registry, call) : undefined
    if (missedRevision !== undefined) throw errors.tooLargeResourceVersion(missedRevision, call.cacher.revision)
    if (options.version !== '' && options.sendsInitialEvents) yield* awaitRevision(registry, options.version, call)
    // A watch with neither initial events nor a revision starts at the latest revision.
    const since =
      options.version === '' || options.version === '0' ? call.cacher.revision : parseRevision(options.version)
    const position = options.sendsInitialEvents
      ? yield* sendInitialEvents(registry, openWatch, selection, options)
      : since
    if (position === undefined || !(yield* awaitPosition(registry, call, position, deadlineMs))) return
    const audience = yield* catchUpAndJoin(registry, openWatch, selection, options, position)
    if (audience === undefined) return
    openWatch.client.onCaughtUp()
    for (let remainingMs = deadlineMs - ctx.realMs; remainingMs > 0; remainingMs = deadlineMs - ctx.realMs) {
      yield* sleep('monotonic', Math.min(remainingMs, endPollIntervalMs))
      if (audience.isClosed || openWatch.isClosed) return
    }
    if (openWatch.isDueBookmark) openWatch.tell(bookmarkEvent(serializer, call.cacher.revision))
  } catch (error) {
    const status = error instanceof StatusError ? error : errors.internalError(String(error))
    openWatch.tell(serializer.syntheticEvent('ERROR', status.status))
  } finally {
    openWatch.leave()
  }
}

/** Waits until the cache has reached `revision`. Returns false if the watch times out first. */
function* awaitPosition(
  registry: Registry,
  { cacher }: ResourceCall,
  revision: number,
  deadlineMs: number
): Flow<boolean> {
  while (revision > cacher.revision) {
    if (registry.ctx.realMs >= deadlineMs) return false
    yield* ask(registry.ctx.self, freshTimeoutMs, 'reach', { revision, prefix: cacher.prefix })
  }
  return true
}

/**
 * Sends an ADDED event for each selected object. Returns the revision of that state, or undefined if the client has
 * disconnected or the resource has been redefined.
 */
function* sendInitialEvents(
  registry: Registry,
  openWatch: OpenWatch,
  selection: Selection,
  options: WatchOptions
): Flow<number | undefined> {
  const { call, serializer } = openWatch
  yield* convertCachedEntries(registry, call.resource, call.cacher, selection.prefix)
  yield* preloadSelectorValues(call.cacher, selection, serializer)
  if (!registry.catalogue.has(call.resource)) return undefined
  const { revision } = call.cacher
  const nowMs = registry.ctx.clusterMs
  const entries: CacheEntry[] = []
  visitSelected(call.cacher, selection, serializer, '', entry => void entries.push(entry))
  if (call.work !== undefined) yield* call.work.sendItems(entries, countSkipped(call.cacher, selection, entries))
  if (entries.length > 0) registry.metrics.recordWatchEvents(call.resource, entries.length)
  // Each chunk is encoded only after the client has read the previous one, so a large initial state does not block
  // other requests.
  let chunk: Uint8Array[] = []
  let cost = 0
  for (const entry of entries) {
    const event = serializer.event('ADDED', entry, nowMs)
    chunk.push(event)
    cost += serializer.isRaw ? event.length : Math.max(event.length, entry.sizeBytes)
    if (cost < chunkBytesMax) continue
    if (!(yield* openWatch.send(concatBytes(chunk)))) return undefined
    chunk = []
    cost = 0
  }
  if (options.marksInitialEventsEnd) chunk.push(bookmarkEvent(serializer, revision, true))
  return chunk.length === 0 || (yield* openWatch.send(concatBytes(chunk))) ? revision : undefined
}

/**
 * Sends the events after the revision `from`, and subscribes to live events in the same turn. Returns undefined if the
 * client has disconnected or the resource is no longer served.
 */
function* catchUpAndJoin(
  registry: Registry,
  openWatch: OpenWatch,
  selection: Selection,
  options: WatchOptions,
  from: number
): Flow<WatcherGroup | undefined> {
  const { call, serializer } = openWatch
  const catchUpGroup = new WatcherGroup('', call.cacher, selection, serializer, watcherOf(call))
  let unpaidWork = call.work
  for (let position = from; ;) {
    if (!registry.catalogue.has(call.resource)) return undefined // The resource was removed in the meantime.
    const events = call.cacher.eventsSince(position)
    if (events === undefined) throw errors.tooOldForCache(String(position), String(call.cacher.historyStartRevision))
    if (entriesOfEvents(events).some(entry => !isConversionReady(call.resource, entry))) {
      yield* convertEntries(registry, call.resource, entriesOfEvents(events))
      continue
    }
    const encoded = catchUpGroup.encodeEvents(events, registry.ctx.clusterMs)
    // The watch waits for a core only once, or it might never catch up with a busy kind.
    if (encoded !== undefined && unpaidWork !== undefined) {
      yield* unpaidWork.sendEvents(encoded.count, encoded.jsonBytes)
      unpaidWork = undefined
      continue
    }
    if (encoded !== undefined) registry.metrics.recordWatchEvents(call.resource, encoded.count)
    position = call.cacher.revision
    if (encoded === undefined || (encoded.bytes.length <= chunkBytesMax && openWatch.tell(encoded.bytes)))
      return openWatch.join(selection, options.bookmarks ? Math.max(from, call.cacher.lastRevision) : undefined)
    if (!(yield* openWatch.send(encoded.bytes))) return undefined
  }
}

/** Encodes a BOOKMARK event, which means that all events up to `revision` have been sent. */
export function bookmarkEvent(
  presentation: ResponseSerializer,
  revision: number,
  marksInitialEventsEnd = false
): Uint8Array {
  const { resource, accepted } = presentation
  const metadata = {
    resourceVersion: String(revision),
    creationTimestamp: null,
    ...(marksInitialEventsEnd ? { annotations: { 'k8s.io/initial-events-end': 'true' } } : {})
  }
  const object = { kind: resource.kind.kind, apiVersion: resource.apiVersion, metadata }
  const partial = { kind: 'PartialObjectMetadata', apiVersion: accepted.metaVersion, metadata }
  const table = {
    kind: 'Table',
    apiVersion: accepted.metaVersion,
    metadata: { resourceVersion: String(revision) },
    columnDefinitions: resource.kind.columns,
    rows: [{ cells: resource.kind.columns.map(() => null), object: partial }]
  }
  const payload = accepted.shape === 'object' ? object : accepted.shape === 'partial' ? partial : table
  return presentation.syntheticEvent('BOOKMARK', payload)
}

export function watchOptionsOf(query: Query, random: () => number): WatchOptions {
  const { watch: isWatch, version, sendInitialEvents, bookmarks, timeoutSeconds } = parseListOptions(query)
  if (version !== '') parseRevision(version)
  // As in upstream, a watch without a starting revision sends initial events by default.
  const sendsInitialEvents = sendInitialEvents ?? (version === '' || version === '0')
  return {
    version,
    sendsInitialEvents,
    marksInitialEventsEnd: sendsInitialEvents && bookmarks && isWatch,
    bookmarks,
    timeoutMs: timeoutSeconds > 0 ? Math.min(timeoutSeconds, timeoutSecondsMax) * 1000 : watchTimeoutMs * (1 + random())
  }
}
