// Serves a watch request, from its first event to its end.
//
// The watch first sends the initial state or the past events that the client requested, as fast as the client reads
// them. In the same turn in which it catches up, it joins an `Audience` (see `broadcast.ts`) to receive live events, so
// no event is lost or sent twice.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { Call } from '../request/call.js'
import { isAtHand, prepare, prepareCacher } from '../request/conversion.js'
import { Presentation } from '../request/presentation.js'
import type { Query } from '../request/request-info.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import { Audience, type Broadcast } from './broadcast.js'
import { statesOf } from './converted-watches.js'
import { listOptionsOf } from './list-options.js'
import { type Channel, OpenWatch, type OpenWatches } from './open-watch.js'
import { checkReadable } from './page.js'
import type { Registry } from './registry.js'
import { awaitRevision, parseRevision } from './revision.js'
import { readSelectables, type Selection, selectionOf, visitSelected } from './selection.js'

/**
 * The default of upstream's --min-request-timeout. A watch without its own timeout ends at a random time between this
 * value and twice this value, so that clients do not all reconnect at once.
 */
const watchTimeoutMs = 1_800_000
const timeoutSecondsMax = 2 ** 31
/** How often a watch checks whether the server has ended it. This limits how long an ended watch keeps the watched data in memory. */
const lookEveryMs = 300_000
/** How often a finished watch whose output is diverted by a fault checks whether the end of the stream has reached the client. */
const divertedLookMs = 1_000
/** The number of bytes to send before waiting for the client to read them. */
const pieceBytesMax = 256 << 10

export interface Watching {
  readonly registry: Registry
  readonly broadcast: Broadcast
  readonly watches: OpenWatches
}

interface WatchOptions {
  /** The `resourceVersion` query parameter, or '' if it is absent. */
  readonly version: string
  /** Whether the watch starts with an ADDED event for each existing object. */
  readonly initial: boolean
  /** Whether a bookmark marks the end of the initial events. */
  readonly marksEnd: boolean
  readonly bookmarks: boolean
  readonly timeoutMs: number
}

/** Throws a `StatusError` only before the response has started. Later errors are sent as ERROR events. */
export function* watch({ registry, broadcast, watches }: Watching, call: Call, channel: Channel): Flow<void> {
  const { ctx } = registry
  const options = watchOptionsOf(call.query, () => ctx.random())
  const selection = selectionOf(call)
  const presentation = new Presentation(call.resource, call.accepted, call.protobuf)
  const endsMs = ctx.nowMs + options.timeoutMs
  // A watch that resumes from a revision waits here only until the cache is initialized. For other watches, a failure
  // to reach the requested state is reported in the stream.
  if (!needsState(options)) yield* awaitRevision(registry, '0', call.deadlineMs)
  checkReadable(registry, selection.prefix)
  channel.begin()
  const open = new OpenWatch(broadcast, call, presentation, channel)
  watches.all.add(open)
  try {
    const filtered = watches.filter?.(open)
    if (filtered !== undefined) yield* filtered
    if (!open.isOver) yield* follow(registry, open, selection, options, endsMs)
    while (open.isDiverted) yield* sleep('real', divertedLookMs)
  } finally {
    open.isOver = true
    watches.all.delete(open)
  }
}

const needsState = ({ initial, version }: WatchOptions): boolean => initial || version === ''

function* follow(registry: Registry, open: OpenWatch, selection: Selection, options: WatchOptions, endsMs: number): Flow<void> {
  const { ctx } = registry
  const { call, presentation } = open
  try {
    if (needsState(options)) yield* awaitRevision(registry, options.version, call.deadlineMs)
    // A watch with neither initial events nor a revision starts at the latest revision.
    const since = options.version === '' || options.version === '0' ? registry.cache.revision : parseRevision(options.version)
    const position = options.initial ? yield* sendState(registry, open, selection, options) : since
    if (position === undefined || !(yield* awaitPosition(registry, position, endsMs))) return
    const audience = yield* join(registry, open, selection, options, position)
    if (audience === undefined) return
    open.client.joined()
    for (let leftMs = endsMs - ctx.nowMs; leftMs > 0; leftMs = endsMs - ctx.nowMs) {
      yield* sleep('real', Math.min(leftMs, lookEveryMs))
      if (audience.isOver || open.isOver) return
    }
    if (options.bookmarks) open.tell(bookmark(presentation, registry.cache.revision))
  } catch (error) {
    const status = error instanceof StatusError ? error : errors.internalError(String(error))
    open.tell(presentation.eventOf('ERROR', status.status))
  } finally {
    open.leave()
  }
}

/** Waits until the cache has reached `revision`. Returns false if the watch times out first. */
function* awaitPosition(registry: Registry, revision: number, endsMs: number): Flow<boolean> {
  while (revision > registry.cache.revision) {
    if (registry.ctx.nowMs >= endsMs) return false
    const reached = yield* ask(registry.ctx.self, freshTimeoutMs, 'reach', { revision })
    if (!reached.ok && reached.error.code === 'restored') throw errors.serviceUnavailable(reached.error.detail)
  }
  return true
}

/** Sends an ADDED event for each selected object. Returns the revision of that state, or undefined if the client has disconnected. */
function* sendState(registry: Registry, open: OpenWatch, selection: Selection, options: WatchOptions): Flow<number | undefined> {
  const { call, presentation } = open
  yield* prepareCacher(registry, call.resource, call.cacher, selection.prefix)
  yield* readSelectables(call.cacher, selection, presentation)
  const { revision } = registry.cache
  const nowMs = registry.ctx.clusterMs
  const entries: Entry[] = []
  visitSelected(call.cacher, selection, presentation, '', entry => void entries.push(entry))
  if (entries.length > 0) registry.metrics.watchEvents(call.resource, entries.length)
  // Each chunk is encoded only after the client has read the previous one, so a large initial state does not block other requests.
  let piece: Uint8Array[] = []
  let cost = 0
  for (const entry of entries) {
    const event = presentation.event('ADDED', entry, nowMs)
    piece.push(event)
    cost += presentation.isRaw ? event.length : Math.max(event.length, entry.keptBytes)
    if (cost < pieceBytesMax) continue
    if (!(yield* open.send(concatBytes(piece)))) return undefined
    piece = []
    cost = 0
  }
  if (options.marksEnd) piece.push(bookmark(presentation, revision, true))
  return piece.length === 0 || (yield* open.send(concatBytes(piece))) ? revision : undefined
}

/**
 * Sends the events after the revision `from`, and subscribes to live events in the same turn. Returns undefined if the
 * client has disconnected or the resource is no longer served.
 */
function* join(registry: Registry, open: OpenWatch, selection: Selection, options: WatchOptions, from: number): Flow<Audience | undefined> {
  const { call, presentation } = open
  const { cache } = registry
  const alone = new Audience('', call.cacher, selection, presentation)
  for (let position = from; ; ) {
    if (!registry.catalogue.has(call.resource)) return undefined // The resource was removed in the meantime.
    const events = call.cacher.eventsSince(position)
    if (events === undefined) throw errors.tooOldForCache(String(position), String(call.cacher.since))
    if (statesOf(events).some(entry => !isAtHand(call.resource, entry))) {
      yield* prepare(registry, call.resource, statesOf(events))
      continue
    }
    const seen = alone.written(events, registry.ctx.clusterMs)
    if (seen !== undefined) registry.metrics.watchEvents(call.resource, seen.count)
    position = cache.revision
    if (seen === undefined || (seen.bytes.length <= pieceBytesMax && open.tell(seen.bytes))) return open.join(selection, options.bookmarks)
    if (!(yield* open.send(seen.bytes))) return undefined
  }
}

/** Encodes a BOOKMARK event, which means that all events up to `revision` have been sent. */
export function bookmark(presentation: Presentation, revision: number, endsState = false): Uint8Array {
  const { resource, accepted } = presentation
  const metadata = {
    resourceVersion: String(revision),
    creationTimestamp: null,
    ...(endsState ? { annotations: { 'k8s.io/initial-events-end': 'true' } } : {})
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
  const shown = accepted.shape === 'object' ? object : accepted.shape === 'partial' ? partial : table
  return presentation.eventOf('BOOKMARK', shown)
}

export function watchOptionsOf(query: Query, random: () => number): WatchOptions {
  const { watch: asked, version, sendInitialEvents: sends, bookmarks, timeoutSeconds } = listOptionsOf(query)
  if (version !== '') parseRevision(version)
  // As in upstream, a watch without a starting revision sends initial events by default.
  const initial = sends ?? (version === '' || version === '0')
  return {
    version,
    initial,
    marksEnd: initial && bookmarks && asked,
    bookmarks,
    timeoutMs: timeoutSeconds > 0 ? Math.min(timeoutSeconds, timeoutSecondsMax) * 1000 : watchTimeoutMs * (1 + random())
  }
}
