// Handles get and list requests.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { Call, Reply } from '../request/call.js'
import { prepare } from '../request/conversion.js'
import { jsonType } from '../request/negotiation.js'
import { Presentation } from '../request/presentation.js'
import { keyOf } from '../resources/catalogue.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import { listOptionsOf } from './list-options.js'
import { type Page, readPage } from './page.js'
import type { Registry } from './registry.js'
import { awaitRevision } from './revision.js'

export function* get(registry: Registry, call: Call): Flow<Reply> {
  const { resource, target, query } = call
  yield* awaitRevision(registry, query.get('resourceVersion'), call.deadlineMs)
  const entry = call.cacher.get(keyOf(resource, target.namespace, target.name))
  if (entry === undefined) throw missing(registry, call)
  yield* prepare(registry, resource, [entry])
  const shown = new Presentation(resource, call.accepted)
  if (shown.isRaw && call.accepted.form !== 'yaml') return { status: 200, contentType: jsonType, body: entry.bytes }
  return shown.reply(200, shown.bytes(entry, registry.ctx.clusterMs))
}

export function entryReply({ ctx }: Registry, { resource, accepted }: Call, entry: Entry, status = 200): Reply {
  const shown = new Presentation(resource, accepted)
  return shown.reply(status, shown.bytes(entry, ctx.clusterMs))
}

/** Returns NotFound, or a read error if the object exists but cannot be decrypted. */
function missing({ transformer }: Registry, { resource, target }: Call): StatusError {
  const key = keyOf(resource, target.namespace, target.name)
  return transformer.faultOf(key) === undefined ? errors.notFound(resource.groupResource, target.name) : transformer.readError(key)
}

export function* list(registry: Registry, call: Call): Flow<Reply> {
  const options = listOptionsOf(call.query)
  if (call.accepted.isOfOne === true) throw errors.notAcceptableList(call.resource.kind.kind)
  const shown = listPresentation(call)
  const isWhole = options.version === '0' && options.continued === '' // As upstream, a list with `resourceVersion=0` is not paginated.
  const page = yield* readPage(registry, call, shown, isWhole ? { ...options, limit: 0 } : options)
  return listReply(registry, shown, page)
}

export function listReply(registry: Registry, shown: Presentation, { entries, metadata }: Page): Reply {
  return { status: 200, body: none, ...shown.list(entries, metadata, registry.ctx.clusterMs) }
}

const none = new Uint8Array(0)

/** Returns the serializer for a list. If the response is audited, it must produce complete objects in JSON for the audit log. */
export const listPresentation = ({ resource, accepted, protobuf, audited }: Call): Presentation =>
  audited?.wants('RequestResponse')
    ? new Presentation(resource, { ...accepted, light: false })
    : new Presentation(resource, accepted, protobuf)
