// Serves watches of actors and faults. A watch polls the main thread a few times per second, so it can miss a state
// that lasts less than the poll interval.

import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import { concatBytes } from '../../../../runtime/std/index.js'
import { errors, partialMetadata, StatusError, writeJson } from '../../../object/index.js'
import { type EventType, eventLine } from '../../request/events.js'
import { checkStreamed, negotiate } from '../../request/negotiation.js'
import { shaped } from '../../request/presentation.js'
import type { Channel } from '../../verbs/open-watch.js'
import { parseRevision } from '../../verbs/revision.js'
import { watchOptionsOf } from '../../verbs/watching.js'
import { askMain, named, type OwnCall, selectorOf } from './asking.js'
import { tableOf } from './columns.js'
import type { OwnChange, OwnObject } from './protocol.js'

const lookEveryMs = 250
/** The limit on open watches per API server. Each watch costs the main thread four requests per second. */
const watchesMax = 64
const encoder = new TextEncoder()
const endsState = { 'k8s.io/initial-events-end': 'true' }

/** Throws a `StatusError` only before the response has started. Later errors are sent as ERROR events. */
export function* watchOwn(call: OwnCall, channel: Channel): Flow<void> {
  const { context, plural, query, incoming } = call
  const { ctx, ownWatches } = context
  const accepted = negotiate(incoming.accept, query, true)
  checkStreamed(accepted)
  const options = watchOptionsOf(query, () => ctx.random())
  const isSelected = selectorOf(call)
  if (ownWatches.count >= watchesMax) throw errors.tooManyRequests(`at most ${watchesMax} watches of actors and faults are served`)
  const line = (type: EventType, value: object): Uint8Array => eventLine(type, encoder.encode(writeJson(value)))
  const event = (type: EventType, object: OwnObject): Uint8Array =>
    line(type, shaped(named(plural, object), accepted, tableOf(plural), ctx.clusterMs))
  const eventsOf = ({ before, after, revision }: OwnChange): Uint8Array[] => {
    const was = before !== undefined && isSelected(before)
    if (after !== undefined && isSelected(after)) return [event(was ? 'MODIFIED' : 'ADDED', after)]
    return was ? [event('DELETED', { ...before, metadata: { ...before.metadata, resourceVersion: String(revision) } })] : []
  }
  const endsMs = ctx.nowMs + options.timeoutMs
  ownWatches.count++
  try {
    channel.begin()
    channel.joined()
    let since = options.initial || options.version === '' ? 0 : parseRevision(options.version)
    let lines: Uint8Array[] = []
    if (since === 0) {
      const { revision, items = [] } = yield* askMain(context, { verb: 'list', plural })
      since = revision
      if (options.initial) lines = items.filter(isSelected).map(object => event('ADDED', object))
      const mark = named(plural, { metadata: { resourceVersion: String(revision), annotations: endsState } })
      if (options.marksEnd && accepted.shape !== 'table')
        lines.push(line('BOOKMARK', accepted.shape === 'object' ? mark : partialMetadata(mark, accepted.metaVersion)))
    }
    while ((lines.length === 0 || (yield* channel.send(concatBytes(lines)))) && ctx.nowMs < endsMs) {
      yield* sleep('real', lookEveryMs)
      const { revision, changes = [] } = yield* askMain(context, { verb: 'watch', plural, since })
      since = revision
      lines = changes.flatMap(eventsOf)
    }
  } catch (error) {
    channel.tell(line('ERROR', (error instanceof StatusError ? error : errors.internalError(String(error))).status))
  } finally {
    ownWatches.count--
  }
}
