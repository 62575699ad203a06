// Serves watches of actors and faults. A watch polls the main thread a few times per second, so it can miss a state
// that lasts less than the poll interval.

import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import { concatBytes } from '../../../../runtime/std/index.js'
import { errors, partialMetadata, StatusError, writeJson } from '../../../object/index.js'
import { checkWatchFormat, negotiate } from '../../request/content-negotiation.js'
import { toAcceptedShape } from '../../request/serializer.js'
import { encodeEventLine, type WatchEventType } from '../../request/watch-event-json.js'
import type { WatchChannel } from '../../verbs/end-or-divert-watch.js'
import { parseRevision } from '../../verbs/wait-for-resource-version.js'
import { watchOptionsOf } from '../../verbs/watch.js'
import { tableOf } from './columns.js'
import { askMainThread, type KabukiApiCall, selectorOf, withTypeMeta } from './forward-request-to-main-thread.js'
import type { KabukiObject, KabukiObjectChange } from './protocol.js'

const pollIntervalMs = 250
/** The limit on open watches per API server. Each watch costs the main thread four requests per second. */
const watchesMax = 64
const encoder = new TextEncoder()
const initialEventsEndAnnotations = { 'k8s.io/initial-events-end': 'true' }

/** Throws a `StatusError` only before the response has started. Later errors are sent as ERROR events. */
export function* watchKabukiApi(call: KabukiApiCall, channel: WatchChannel): Flow<void> {
  const { context, plural, query, incoming } = call
  const { ctx, kabukiApiWatches } = context
  const accepted = negotiate(incoming.accept, query, true)
  checkWatchFormat(accepted)
  const options = watchOptionsOf(query, () => ctx.random())
  const isSelected = selectorOf(call)
  if (kabukiApiWatches.count >= watchesMax)
    throw errors.tooManyRequests(`at most ${watchesMax} watches of actors and faults are served`)
  const line = (type: WatchEventType, value: object): Uint8Array =>
    encodeEventLine(type, encoder.encode(writeJson(value)))
  const event = (type: WatchEventType, object: KabukiObject): Uint8Array =>
    line(type, toAcceptedShape(withTypeMeta(plural, object), accepted, tableOf(plural), ctx.clusterMs))
  const eventsOf = ({ before, after, revision }: KabukiObjectChange): Uint8Array[] => {
    const wasSelected = before !== undefined && isSelected(before)
    if (after !== undefined && isSelected(after)) return [event(wasSelected ? 'MODIFIED' : 'ADDED', after)]
    return wasSelected
      ? [event('DELETED', { ...before, metadata: { ...before.metadata, resourceVersion: String(revision) } })]
      : []
  }
  const deadlineMs = ctx.realMs + options.timeoutMs
  kabukiApiWatches.count++
  try {
    channel.begin()
    channel.onCaughtUp()
    let since = options.sendsInitialEvents || options.version === '' ? 0 : parseRevision(options.version)
    let lines: Uint8Array[] = []
    if (since === 0) {
      const { revision, items = [] } = yield* askMainThread(context, { verb: 'list', plural })
      since = revision
      if (options.sendsInitialEvents) lines = items.filter(isSelected).map(object => event('ADDED', object))
      const bookmark = withTypeMeta(plural, {
        metadata: { resourceVersion: String(revision), annotations: initialEventsEndAnnotations }
      })
      if (options.marksInitialEventsEnd && accepted.shape !== 'table')
        lines.push(
          line('BOOKMARK', accepted.shape === 'object' ? bookmark : partialMetadata(bookmark, accepted.metaVersion))
        )
    }
    while ((lines.length === 0 || (yield* channel.send(concatBytes(lines)))) && ctx.realMs < deadlineMs) {
      yield* sleep('monotonic', pollIntervalMs)
      const { revision, changes = [] } = yield* askMainThread(context, { verb: 'watch', plural, since })
      since = revision
      lines = changes.flatMap(eventsOf)
    }
  } catch (error) {
    channel.tell(line('ERROR', (error instanceof StatusError ? error : errors.internalError(String(error))).status))
  } finally {
    kabukiApiWatches.count--
  }
}
