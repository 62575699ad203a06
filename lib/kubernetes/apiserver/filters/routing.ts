// The filter that resolves a request's resource, its subresource handler and the type of response. It rejects invalid
// requests with the same errors as upstream.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { Verb } from '../../kinds/index.js'
import { ownGroup } from '../../names/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { Aggregating } from '../aggregation/forwarding.js'
import type { User } from '../authentication/user.js'
import { bodyBytesMax, type Incoming } from '../request/incoming.js'
import { checkStreamed, headsForm, insideForm, negotiate, tiedForm } from '../request/negotiation.js'
import { checkQuery, timeoutOf } from '../request/options.js'
import { isLongRunning, type RequestTarget, type ResourceRequest } from '../request/request-info.js'
import type { Catalogue } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage.js'
import { freshTimeoutMs } from '../storage/watch-cache/feed.js'
import { handlerOf, type RoutedCall, wayOf } from '../subresources/handlers.js'
import { type VirtualContext, virtualOf } from '../virtual/virtual-resources.js'
import type { Exchange, Filter } from './filter.js'
import type { Loaded } from './readiness.js'

export interface Routing {
  readonly storage: CacheReader
  readonly aggregation: Aggregating
  readonly virtual: VirtualContext
  readonly loaded: Loaded
}

export function routing(parts: Routing): Filter {
  function route(exchange: Exchange): void {
    exchange.call = callOf(parts, exchange.incoming, exchange.target)
    if (exchange.call === undefined) exchange.remote = parts.aggregation.remotes.serving(exchange.target.path)
    exchange.response = responseOf(exchange)
  }
  /** Retries after the cache has caught up, because the kind may have just been created through another apiserver. */
  function* routeAgain(exchange: Exchange): Flow<void> {
    yield* ask(parts.storage.ctx.self, freshTimeoutMs, 'fresh')
    route(exchange)
  }
  return {
    before(exchange) {
      try {
        route(exchange)
      } catch (error) {
        if (!(error instanceof StatusError) || error.code !== 404) throw error
        return routeAgain(exchange)
      }
    }
  }
}

function responseOf({ origin: { by }, incoming, call, remote, target }: Exchange): Exchange['response'] {
  if (by === 'message' || by === 'loopback') return 'answer'
  if (target.resource?.verb === 'watch' && (call !== undefined || (remote === undefined && target.resource.group === ownGroup)))
    return 'watch'
  if (call?.handler !== undefined && 'stream' in call.handler) return 'log'
  if (by === 'watch') throw errors.badRequest('not a watch')
  if (remote !== undefined) return 'relay'
  return call !== undefined && wayOf(call, incoming) !== undefined ? 'connection' : 'answer'
}

/** Returns undefined if the request is not for a stored resource. */
export function callOf(
  { storage, aggregation, virtual, loaded }: Routing,
  incoming: Incoming,
  target: RequestTarget
): RoutedCall | undefined {
  if (incoming.tooLarge) throw errors.requestEntityTooLarge(`limit is ${bodyBytesMax}`)
  const wanted = target.resource
  if (wanted === undefined || aggregation.remotes.serving(target.path) !== undefined || virtualOf(virtual, target) !== undefined) {
    // This throws if the timeout parameter is invalid.
    if (wanted?.verb !== 'watch' && !isLongRunning(wanted?.subresource ?? '')) timeoutOf(target.query)
    return undefined
  }
  const { resource, handler } = routed(storage.catalogue, wanted)
  const isForwarded = handler !== undefined && 'forward' in handler
  const isRelayed = handler !== undefined && 'way' in handler
  const isText = handler !== undefined && !('answer' in handler)
  const { query } = target
  if (!isForwarded) checkQuery(wanted, query, incoming.contentType)
  // As upstream, a watch ignores the request timeout and is limited by `timeoutSeconds` instead.
  const askedMs = wanted.verb === 'watch' || isForwarded || isRelayed ? Number.POSITIVE_INFINITY : timeoutOf(query)
  const form = incoming.heads === 'tied' ? tiedForm : incoming.heads === true ? headsForm : insideForm
  const inside = incoming.light ? { ...form, light: true } : form
  const accepted = incoming.inside || isText ? inside : negotiate(incoming.accept, query, resource.kind.schema !== undefined)
  if (wanted.verb === 'watch') checkStreamed(accepted)
  return {
    user: incoming.user as User,
    resource,
    cacher: storage.cache.cacherOf(resource.stored),
    handler,
    target: wanted,
    query,
    accepted,
    audited: incoming.audited,
    record: incoming.record,
    commits: incoming.commits,
    protobuf: loaded.protobuf,
    contentType: incoming.contentType,
    body: incoming.body,
    deadlineMs: storage.ctx.nowMs + Math.min(incoming.timeoutMs, askedMs),
    agent: incoming.agent,
    userAgent: incoming.headers['user-agent'] ?? '',
    remoteAddress: incoming.remoteAddress,
    inside: incoming.inside,
    warnings: resource.kind.deprecation === undefined ? [] : [resource.kind.deprecation]
  }
}

/** Resolves the requested resource. Throws 404 if it does not exist, and 405 if it does not support the verb. */
function routed(catalogue: Catalogue, target: ResourceRequest): Pick<RoutedCall, 'resource' | 'handler'> {
  const resource = catalogue.get(target.group, target.version, target.resource)
  if (resource === undefined) throw errors.unknownPath()
  const { kind } = resource
  const clusterScoped = !kind.namespaced && target.namespace !== '' && kind.plural !== 'namespaces'
  // A namespaced object must be addressed through its namespace. Only list and watch work across all namespaces.
  const isCustom = kind.schema !== undefined
  const outside =
    kind.namespaced &&
    target.namespace === '' &&
    (target.name !== '' || target.verb === 'deletecollection' || (isCustom && target.verb === 'create'))
  if (clusterScoped || outside) throw errors.unknownPath()
  if (target.subresource === '') {
    const verbs: readonly string[] = kind.verbs
    // POST is valid only on a collection, and PUT and PATCH only on a single object.
    const onObject = target.name !== ''
    const misplaced =
      (kind.namespaced && target.namespace === '' && target.verb === 'create') ||
      (target.verb === 'create' && onObject) ||
      ((target.verb === 'update' || target.verb === 'patch') && !onObject)
    if (misplaced || !verbs.includes(target.verb as Verb)) throw errors.unknownMethod()
    return { resource, handler: undefined }
  }
  const subresource = kind.subresources.find(({ name }) => name === target.subresource)
  if (subresource === undefined) throw isCustom ? errors.notFound(resource.groupResource, target.name) : errors.unknownPath()
  const handler = handlerOf(kind, subresource)
  if (handler === undefined) throw notServed(`${kind.plural}/${subresource.name}`)
  if (!subresource.verbs.includes(target.verb)) throw errors.unknownMethod()
  return { resource, handler }
}

const notServed = (name: string): StatusError => errors.serviceUnavailable(`${name} is not served by this server`)
