// The filter that resolves a request's resource, its subresource handler and the type of response. It rejects invalid
// requests with the same errors as upstream.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { memoizeByObject } from '../../../runtime/std/index.js'
import type { Verb } from '../../kinds/index.js'
import { kabukiGroup } from '../../names/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { AggregationContext } from '../aggregation/proxy.js'
import type { User } from '../authentication/user.js'
import {
  checkWatchFormat,
  internalClientFormat,
  metadataOnlyFormat,
  negotiate
} from '../request/content-negotiation.js'
import { bodyBytesMax, type IncomingRequest } from '../request/incoming-request.js'
import { isLongRunning, type RequestTarget, type ResourceRequest } from '../request/request-info.js'
import { checkQuery, parseTimeoutMs } from '../request/validate-query-parameters.js'
import type { Catalogue } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { type RoutedCall, routeResolverOf, subresourceHandlerOf } from '../subresources/handlers.js'
import { findVirtualResource, type VirtualContext } from '../virtual/virtual-resources.js'
import type { Exchange, Filter } from './filter.js'
import type { StartupState } from './hold-until-ready.js'

/** As upstream, a write of one object gets at most this long, whatever the request's timeout is. */
const writeTimeoutMs = 34_000
const singleWriteVerbs: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete'])

/** There are only three internal formats, so each gets its light variant once. */
const lightFormatOf = memoizeByObject((format: typeof internalClientFormat) => ({ ...format, light: true }))

export interface RoutingDependencies {
  readonly storage: CacheReader
  readonly aggregation: AggregationContext
  readonly virtual: VirtualContext
  readonly loaded: StartupState
}

export function routing(deps: RoutingDependencies): Filter {
  function route(exchange: Exchange): void {
    exchange.call = buildResourceCall(deps, exchange.incoming, exchange.target)
    if (exchange.call === undefined) exchange.remote = deps.aggregation.remotes.findForPath(exchange.target.path)
    exchange.responseMode = responseModeOf(exchange)
  }
  /** Retries after the cache has caught up, because the kind may have just been created through another apiserver. */
  function* routeAgain(exchange: Exchange): Flow<void> {
    yield* ask(deps.storage.ctx.self, freshTimeoutMs, 'fresh')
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

function responseModeOf({ origin: { by }, incoming, call, remote, target }: Exchange): Exchange['responseMode'] {
  if (by === 'message' || by === 'loopback') return 'answer'
  if (
    target.resource?.verb === 'watch' &&
    (call !== undefined || (remote === undefined && target.resource.group === kabukiGroup))
  )
    return 'watch'
  if (call?.handler !== undefined && 'stream' in call.handler) return 'log'
  if (by === 'watch') throw errors.badRequest('not a watch')
  if (remote !== undefined) return 'relay'
  return call !== undefined && routeResolverOf(call, incoming) !== undefined ? 'connection' : 'answer'
}

/** Returns undefined if the request is not for a stored resource. */
export function buildResourceCall(
  { storage, aggregation, virtual, loaded }: RoutingDependencies,
  incoming: IncomingRequest,
  target: RequestTarget
): RoutedCall | undefined {
  if (incoming.tooLarge) throw errors.requestEntityTooLarge(`limit is ${bodyBytesMax}`)
  const requested = target.resource
  if (
    requested === undefined ||
    aggregation.remotes.findForPath(target.path) !== undefined ||
    findVirtualResource(virtual, target) !== undefined
  ) {
    // This throws if the timeout parameter is invalid.
    if (requested?.verb !== 'watch' && !isLongRunning(requested?.subresource ?? '')) parseTimeoutMs(target.query)
    return undefined
  }
  const { resource, handler } = resolveResource(storage.catalogue, requested)
  const isForwarded = handler !== undefined && 'forward' in handler
  const isRelayed = handler !== undefined && 'route' in handler
  const isText = handler !== undefined && !('respond' in handler)
  const { query } = target
  if (!isForwarded) checkQuery(requested, query, incoming.contentType)
  // As upstream, a watch ignores the request timeout and is limited by `timeoutSeconds` instead.
  const requestedTimeoutMs =
    requested.verb === 'watch' || isForwarded || isRelayed ? Number.POSITIVE_INFINITY : parseTimeoutMs(query)
  const verbTimeoutMs =
    singleWriteVerbs.has(requested.verb) && !isForwarded && !isRelayed ? writeTimeoutMs : Number.POSITIVE_INFINITY
  const form = incoming.heads === true ? metadataOnlyFormat : internalClientFormat
  const internalFormat = incoming.light ? lightFormatOf(form) : form
  const accepted =
    incoming.isInternal || isText
      ? internalFormat
      : negotiate(incoming.accept, query, resource.kind.schema !== undefined)
  if (requested.verb === 'watch') checkWatchFormat(accepted)
  return {
    user: incoming.user as User,
    resource,
    cacher: storage.cache.cacherOf(resource.stored),
    handler,
    target: requested,
    query,
    accepted,
    auditRecord: incoming.auditRecord,
    historyRecord: incoming.historyRecord,
    commitHooks: incoming.commitHooks,
    work: incoming.work,
    protobuf: loaded.protobuf,
    contentType: incoming.contentType,
    body: incoming.body,
    deadlineMs: storage.ctx.nowMs + Math.min(incoming.timeoutMs, requestedTimeoutMs, verbTimeoutMs),
    agent: incoming.agent,
    command: incoming.headers['kubectl-command'],
    userAgent: incoming.headers['user-agent'] ?? '',
    remoteAddress: incoming.remoteAddress,
    isInternal: incoming.isInternal,
    from: incoming.from,
    why: incoming.why,
    warnings: resource.kind.deprecation === undefined ? [] : [resource.kind.deprecation]
  }
}

/**
 * A kind can be redefined while a request waits. The request's cacher then no longer receives updates, so the request
 * must be routed again.
 */
export function rerouteIfKindChanged(
  deps: RoutingDependencies,
  { incoming, target }: Exchange,
  before: RoutedCall
): RoutedCall {
  if (deps.storage.catalogue.has(before.resource)) return before
  const call = buildResourceCall(deps, incoming, target)
  if (call === undefined) throw errors.unknownPath()
  return { ...call, deadlineMs: before.deadlineMs }
}

/** Resolves the requested resource. Throws 404 if it does not exist, and 405 if it does not support the verb. */
function resolveResource(catalogue: Catalogue, target: ResourceRequest): Pick<RoutedCall, 'resource' | 'handler'> {
  const resource = catalogue.get(target.group, target.version, target.resource)
  if (resource === undefined) throw errors.unknownPath()
  const { kind } = resource
  const hasUnexpectedNamespace = !kind.namespaced && target.namespace !== '' && kind.plural !== 'namespaces'
  // A namespaced object must be addressed through its namespace. Only list and watch work across all namespaces.
  const isCustom = kind.schema !== undefined
  const lacksNamespace =
    kind.namespaced &&
    target.namespace === '' &&
    (target.name !== '' || target.verb === 'deletecollection' || (isCustom && target.verb === 'create'))
  if (hasUnexpectedNamespace || lacksNamespace) throw errors.unknownPath()
  if (target.subresource === '') {
    const verbs: readonly string[] = kind.verbs
    // POST is valid only on a collection, and PUT and PATCH only on a single object.
    const onObject = target.name !== ''
    const isWrongMethod =
      (kind.namespaced && target.namespace === '' && target.verb === 'create') ||
      (target.verb === 'create' && onObject) ||
      ((target.verb === 'update' || target.verb === 'patch') && !onObject)
    if (isWrongMethod || !verbs.includes(target.verb as Verb)) throw errors.unknownMethod()
    return { resource, handler: undefined }
  }
  const subresource = kind.subresources.find(({ name }) => name === target.subresource)
  if (subresource === undefined)
    throw isCustom ? errors.notFound(resource.groupResource, target.name) : errors.unknownPath()
  const handler = subresourceHandlerOf(kind, subresource)
  if (handler === undefined) throw notServedError(`${kind.plural}/${subresource.name}`)
  if (!subresource.verbs.includes(target.verb)) throw errors.unknownMethod()
  return { resource, handler }
}

const notServedError = (name: string): StatusError => errors.serviceUnavailable(`${name} is not served by this server`)
