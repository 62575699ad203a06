// The last step of the filter chain. It passes a routed request to the verb handler, subresource handler or aggregated
// server that serves it.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import { askRemote } from '../aggregation/forwarding.js'
import { answerPath, type PathContext } from '../discovery/paths.js'
import type { Call, Reply } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { jsonType, protobufType } from '../request/negotiation.js'
import { loadProtobuf } from '../request/protobuf/protobuf.js'
import { type Answer, errorReply, gathered } from '../request/replies.js'
import type { KeyedQueue } from '../storage/keyed-queue.js'
import type { Feed } from '../storage/watch-cache/feed.js'
import { admitConnection } from '../subresources/connect-options.js'
import type { Handler, RoutedCall } from '../subresources/handlers.js'
import { answer } from '../verbs/answer.js'
import { answerVirtual, virtualOf } from '../virtual/virtual-resources.js'
import { Exchange } from './filter.js'
import { callOf, type Routing } from './routing.js'
import { type Streaming, stream } from './streams.js'

export interface Dispatching extends Routing, Streaming {
  readonly paths: PathContext
  readonly keyedQueue: KeyedQueue
  readonly feed: Feed
}

type Serve = (exchange: Exchange) => Flow<Answer | undefined>

/** `serve` sends a request through the chain. */
export const dispatch = (parts: Dispatching, exchange: Exchange, serve: Serve): Flow<Answer | undefined> =>
  exchange.response === 'answer' ? answered(parts, exchange, serve) : stream(parts, exchange)

/** Serves a request that has a single response. An error thrown by the handler is returned as an ordinary response. */
function* answered(parts: Dispatching, exchange: Exchange, serve: Serve): Flow<Answer> {
  const { ctx, loaded } = parts
  const { origin, target } = exchange
  let { incoming, call } = exchange
  const asked = call !== undefined || virtualOf(parts.virtual, target) !== undefined ? target.resource : undefined
  const isForwarded = call?.handler !== undefined && 'forward' in call.handler
  const warnings: string[] = [] // For requests that are not resource calls.
  let reply: Reply
  try {
    if (incoming.contentType?.startsWith(protobufType) && incoming.body.length > 0 && !isForwarded) {
      loaded.protobuf ??= yield* loadProtobuf(ctx, parts.registry.gates)
      incoming = { ...incoming, body: loaded.protobuf.jsonOf(incoming.body), contentType: jsonType }
      call = callOf(parts, incoming, target)
    }
    reply = yield* call === undefined ? unstored(parts, exchange, incoming, serve, warnings) : served(parts, call, incoming)
  } catch (error) {
    return { reply: errorReply(ctx, error), warnings: call?.warnings ?? warnings, form: undefined, asked }
  }
  // Join a chunked body, because a reply to an actor cannot be chunked and the audit log needs the whole body.
  if (reply.pieces !== undefined && (origin.by === 'message' || incoming.audited?.wants('RequestResponse'))) reply = yield* gathered(reply)
  if (isForwarded) return { reply, warnings, form: 'forwarded', asked }
  return { reply, warnings: call?.warnings ?? warnings, form: call?.accepted.form, asked }
}

/** Serves a request that is not for a stored resource, such as an aggregated API, a path like /version, or a review. */
function unstored(parts: Dispatching, { target, remote }: Exchange, incoming: Incoming, serve: Serve, warnings: string[]): Flow<Reply> {
  if (remote !== undefined) return askRemote(parts.aggregation, remote, incoming)
  const virtual = virtualOf(parts.virtual, target)
  if (virtual === undefined) {
    const { method, accept, headers } = incoming
    const request = { method, path: target.path, query: target.query, accept, headers }
    return answerPath(parts.paths, request, parts.feed.ready && parts.loaded.hasBegun)
  }
  function* again(url: string): Flow<Reply> {
    return ((yield* serve(new Exchange({ by: 'loopback', from: parts.ctx.self }, { ...incoming, url }))) as Answer).reply
  }
  return answerVirtual(parts.virtual, virtual, target, incoming, again, warnings)
}

/** A body of at least this size counts as large. Processing it takes ten or more times its size in memory. */
const largeBytes = 256 << 10
/** This many concurrent large requests keep the thread busy while some of them wait for the store. */
const largeLines = 3

/**
 * Serves large requests a few at a time. Hundreds may arrive together, and decoding them all at once would exhaust the
 * thread's memory.
 */
function* answerLarge(parts: Dispatching, call: Call): Flow<Reply> {
  const ticket = yield* parts.keyedQueue.take(`large bodies ${call.body.length % largeLines}`)
  try {
    return yield* answer(parts.registry, call)
  } finally {
    parts.keyedQueue.leave(ticket, 0)
  }
}

/** Calls the subresource handler if the request has one, or else the verb handler. */
function served(parts: Dispatching, call: RoutedCall, incoming: Incoming): Flow<Reply> {
  const { handler } = call
  if (handler === undefined) return call.body.length < largeBytes ? answer(parts.registry, call) : answerLarge(parts, call)
  if ('answer' in handler) return handler.answer(parts.registry, call)
  if ('stream' in handler) throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a stream: ask for it as a watch`)
  if ('way' in handler) throw errors.badRequest(`${call.target.resource}/${call.target.subresource} is a connection: ask for it over HTTPS`)
  return forwarded(parts, call, incoming, handler)
}

function* forwarded(parts: Dispatching, call: Call, incoming: Incoming, { forward }: Extract<Handler, { forward: unknown }>): Flow<Reply> {
  return yield* forward(parts.registry, ...(yield* admitConnection(parts.registry, call, incoming)))
}
