// Handles get and list requests.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors, type StatusError } from '../../object/index.js'
import { jsonType } from '../request/content-negotiation.js'
import { convertEntries } from '../request/conversion.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { ResponseSerializer } from '../request/serializer.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { getEntry } from './get-entry.js'
import type { Registry } from './handler-dependencies.js'
import { type ListOptions, parseListOptions } from './list-options.js'
import { type ListPage, readPage } from './list-pagination.js'
import { countSkipped, selectionOf } from './selector-matching.js'
import { checkCacheIsLive } from './wait-for-resource-version.js'

export function* get(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const { resource, query } = call
  const entry = yield* getEntry(registry, call, query.get('resourceVersion'))
  if (entry === undefined) throw missingEntryError(registry, call)
  yield* convertEntries(registry, resource, [entry])
  const serializer = new ResponseSerializer(resource, call.accepted)
  if (serializer.isRaw && call.accepted.form !== 'yaml')
    return { status: 200, contentType: jsonType, body: entry.bytes }
  return serializer.reply(200, serializer.bytes(entry, registry.ctx.clusterMs))
}

export function entryReply(
  { ctx }: Registry,
  { resource, accepted }: ResourceCall,
  entry: CacheEntry,
  status = 200
): HttpReply {
  const serializer = new ResponseSerializer(resource, accepted)
  return serializer.reply(status, serializer.bytes(entry, ctx.clusterMs))
}

/** Returns NotFound, or a read error if the object exists but cannot be decrypted. */
function missingEntryError({ transformer }: Registry, { resource, target }: ResourceCall): StatusError {
  const key = keyOf(resource, target.namespace, target.name)
  return transformer.decryptErrorOf(key) === undefined
    ? errors.notFound(resource.groupResource, target.name)
    : transformer.readError(key)
}

export function* list(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const options = parseListOptions(call.query)
  if (call.accepted.isSingleObject === true) throw errors.notAcceptableList(call.resource.kind.kind)
  const serializer = listSerializer(call)
  if (!isServedByStore(call, options)) checkCacheIsLive(registry)
  // As upstream, a list with `resourceVersion=0` is not paginated. An informer's is, because each page is one message.
  const ignoresLimit = options.version === '0' && options.continueToken === '' && call.accepted.light !== true
  const page = yield* readPage(registry, call, serializer, ignoresLimit ? { ...options, limit: 0 } : options)
  if (call.work !== undefined) {
    const selection = selectionOf(call)
    const skippedCount = page.metadata.continue === undefined ? countSkipped(call.cacher, selection, page.entries) : 0
    yield* call.work.sendItems(page.entries, skippedCount)
  }
  return listReply(registry, serializer, page)
}

/** Returns whether upstream reads this list from etcd while its cache is not ready. */
function isServedByStore({ query }: ResourceCall, { limit }: ListOptions): boolean {
  return limit > 0 && !query.get('labelSelector') && !query.get('fieldSelector')
}

export function listReply(
  registry: Registry,
  serializer: ResponseSerializer,
  { entries, metadata }: ListPage
): HttpReply {
  return { status: 200, body: emptyBody, ...serializer.list(entries, metadata, registry.ctx.clusterMs) }
}

const emptyBody = new Uint8Array(0)

/**
 * Returns the serializer for a list. If the response is audited, it must produce complete objects in JSON for the audit
 * log.
 */
export const listSerializer = ({ resource, accepted, protobuf, auditRecord }: ResourceCall): ResponseSerializer =>
  auditRecord?.isLevelAtLeast('RequestResponse')
    ? new ResponseSerializer(resource, { ...accepted, light: false })
    : new ResponseSerializer(resource, accepted, protobuf)
