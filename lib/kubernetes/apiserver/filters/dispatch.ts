// The last step of the filter chain. It passes a routed request to the verb handler, subresource handler or aggregated
// server that serves it.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import { requestRemote } from '../aggregation/proxy.js'
import { type NonResourceContext, serveNonResourcePath } from '../discovery/non-resource-paths.js'
import { jsonType, protobufType } from '../request/content-negotiation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { loadProtobuf } from '../request/protobuf/codec.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { errorReply, joinChunks, type RequestResult } from '../request/send-response.js'
import type { KeyedQueue } from '../storage/queue-writes-to-shared-objects.js'
import type { CacheReflector } from '../storage/watch-cache/reflector.js'
import { admitConnection } from '../subresources/connect-options.js'
import type { RoutedCall, SubresourceHandler } from '../subresources/handlers.js'
import { serveVerb } from '../verbs/serve-verb.js'
import { awaitAllKinds } from '../verbs/wait-for-resource-version.js'
import { findVirtualResource, serveVirtualResource } from '../virtual/virtual-resources.js'
import { Exchange } from './filter.js'
import { buildResourceCall, type RoutingDependencies, rerouteIfKindChanged } from './routing.js'
import { type StreamDependencies, stream } from './serve-long-running-requests.js'

export interface DispatchDependencies extends RoutingDependencies, StreamDependencies {
  readonly paths: NonResourceContext
  readonly keyedQueue: KeyedQueue
  readonly reflector: CacheReflector
}

type Serve = (exchange: Exchange) => Flow<RequestResult | undefined>

/** `serve` sends a request through the chain. */
export const dispatch = (
  deps: DispatchDependencies,
  exchange: Exchange,
  serve: Serve
): Flow<RequestResult | undefined> =>
  exchange.responseMode === 'answer' ? serveUnary(deps, exchange, serve) : stream(deps, exchange)

/** Serves a request that has a single response. An error thrown by the handler is returned as an ordinary response. */
function* serveUnary(deps: DispatchDependencies, exchange: Exchange, serve: Serve): Flow<RequestResult> {
  const { ctx, loaded } = deps
  const { origin, target } = exchange
  let { incoming, call } = exchange
  const resourceRequest =
    call !== undefined || findVirtualResource(deps.virtual, target) !== undefined ? target.resource : undefined
  const isForwarded = call?.handler !== undefined && 'forward' in call.handler
  const warnings: string[] = [] // For requests that are not resource calls.
  let reply: HttpReply
  try {
    if (incoming.contentType?.startsWith(protobufType) && incoming.body.length > 0 && !isForwarded) {
      loaded.protobuf ??= yield* loadProtobuf(ctx, deps.registry.gates)
      incoming = { ...incoming, body: loaded.protobuf.toJsonBytes(incoming.body), contentType: jsonType }
      call = buildResourceCall(deps, incoming, target)
    }
    if (call?.target.verb === 'deletecollection' && call.resource.kind.schema !== undefined) {
      // Unlike a read, a deletion cannot be repeated, so it first learns whether the CRD has changed.
      yield* awaitAllKinds(deps.registry, call)
      call = { ...rerouteIfKindChanged(deps, exchange, call), body: call.body, contentType: call.contentType }
    }
    if (call === undefined) reply = yield* serveUnstored(deps, exchange, incoming, serve, warnings)
    else if (incoming.method === 'GET' && call.resource.kind.schema !== undefined)
      reply = yield* readCustomResource(deps, exchange, call)
    else reply = yield* serveResource(deps, call, incoming)
  } catch (error) {
    return {
      reply: errorReply(ctx, error),
      warnings: call?.warnings ?? warnings,
      form: undefined,
      resourceRequest,
      error
    }
  }
  // Join a chunked body, because a reply to an actor cannot be chunked and the audit log needs the whole body.
  const isReadByActor = origin.by === 'message' && !incoming.discardsBody
  if (reply.chunks !== undefined && (isReadByActor || incoming.auditRecord?.isLevelAtLeast('RequestResponse')))
    reply = yield* joinChunks(reply)
  if (isForwarded) return { reply, warnings, form: 'forwarded', resourceRequest }
  return { reply, warnings: call?.warnings ?? warnings, form: call?.accepted.form, resourceRequest }
}

/** Reads again if the CRD has changed meanwhile, because the result may then lack the latest writes. */
function* readCustomResource(deps: DispatchDependencies, exchange: Exchange, first: RoutedCall): Flow<HttpReply> {
  for (let call = first; ; call = rerouteIfKindChanged(deps, exchange, call)) {
    try {
      const reply = yield* serveResource(deps, call, exchange.incoming)
      if (deps.storage.catalogue.has(call.resource)) return reply
    } catch (error) {
      if (deps.storage.catalogue.has(call.resource)) throw error
    }
    if (deps.ctx.nowMs >= call.deadlineMs) throw errors.timeout('request did not complete within the allotted timeout')
  }
}

/** Serves a request that is not for a stored resource, such as an aggregated API, a path like /version, or a review. */
function serveUnstored(
  deps: DispatchDependencies,
  { target, remote }: Exchange,
  incoming: IncomingRequest,
  serve: Serve,
  warnings: string[]
): Flow<HttpReply> {
  if (remote !== undefined) return requestRemote(deps.aggregation, remote, incoming)
  const virtual = findVirtualResource(deps.virtual, target)
  if (virtual === undefined) {
    const { method, accept, headers } = incoming
    const request = { method, path: target.path, query: target.query, accept, headers }
    return serveNonResourcePath(deps.paths, request, deps.reflector.ready && deps.loaded.isBootstrapped)
  }
  function* loopback(url: string): Flow<HttpReply> {
    return (
      (yield* serve(new Exchange({ by: 'loopback', from: deps.ctx.self }, { ...incoming, url }))) as RequestResult
    ).reply
  }
  return serveVirtualResource(deps.virtual, virtual, target, incoming, loopback, warnings)
}

/** A body of at least this size counts as large. Processing it takes ten or more times its size in memory. */
const largeBodyBytes = 256 << 10
/** This many concurrent large requests keep the thread busy while some of them wait for the store. */
const largeBodyConcurrency = 3

/**
 * Serves large requests a few at a time. Hundreds may arrive together, and decoding them all at once would exhaust the
 * thread's memory.
 */
function* serveLargeBody(deps: DispatchDependencies, call: ResourceCall): Flow<HttpReply> {
  const ticket = yield* deps.keyedQueue.acquire(`large bodies ${call.body.length % largeBodyConcurrency}`)
  try {
    return yield* serveVerb(deps.registry, call)
  } finally {
    deps.keyedQueue.release(ticket, 0)
  }
}

/** Calls the subresource handler if the request has one, or else the verb handler. */
function serveResource(deps: DispatchDependencies, call: RoutedCall, incoming: IncomingRequest): Flow<HttpReply> {
  const { handler } = call
  if (handler === undefined)
    return call.body.length < largeBodyBytes ? serveVerb(deps.registry, call) : serveLargeBody(deps, call)
  if ('respond' in handler) return handler.respond(deps.registry, call)
  if ('stream' in handler)
    throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a stream: ask for it as a watch`)
  if ('route' in handler)
    throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a connection: ask for it over HTTPS`)
  return forwardRequest(deps, call, incoming, handler)
}

function* forwardRequest(
  deps: DispatchDependencies,
  call: ResourceCall,
  incoming: IncomingRequest,
  { forward }: Extract<SubresourceHandler, { forward: unknown }>
): Flow<HttpReply> {
  return yield* forward(deps.registry, ...(yield* admitConnection(deps.registry, call, incoming)))
}
