// Serves long-running requests. These are watches and logs, over HTTP or in process, and requests that are relayed to
// another server.

import type { HttpRequest } from '../../../io/http/index.js'
import { type Flow, failIndefinitely, type Sink, waitForCredit } from '../../../runtime/actor/index.js'
import { type AggregationContext, relayRemote } from '../aggregation/proxy.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import { jsonType, protobufType } from '../request/content-negotiation.js'
import type { ResourceRequest } from '../request/request-info.js'
import { responseHeadersOf } from '../request/response-headers.js'
import { sendResponseNow } from '../request/send-response.js'
import { routeResolverOf, type SubresourceRegistry } from '../subresources/handlers.js'
import { relay } from '../subresources/kubelet-connection.js'
import type { LogChannel } from '../subresources/logs.js'
import { sendStubbedOutput } from '../subresources/stubbed-exec.js'
import type { WatchChannel } from '../verbs/end-or-divert-watch.js'
import { type WatchContext, watch } from '../verbs/watch.js'
import { createKabukiApiCall } from '../virtual/kabuki-group/forward-request-to-main-thread.js'
import { watchKabukiApi } from '../virtual/kabuki-group/watch.js'
import type { VirtualContext } from '../virtual/virtual-resources.js'
import type { Exchange, RequestOrigin } from './filter.js'
import { type MetricsDependencies, measureLongRunning } from './metrics.js'

export interface StreamDependencies extends MetricsDependencies, WatchContext {
  readonly registry: SubresourceRegistry
  readonly aggregation: AggregationContext
  readonly virtual: VirtualContext
  readonly flowControl: FlowControl
}

export function* stream(deps: StreamDependencies, exchange: Exchange): Flow<undefined> {
  const { registry } = deps
  const { origin, incoming, responseMode } = exchange
  if (origin.by === 'http' && (responseMode === 'relay' || responseMode === 'connection'))
    return void (yield* serveRelay(deps, exchange, origin.request))
  const { call, target } = exchange
  const releaseSeat = (): void => {
    deps.flowControl.release(exchange.seat)
    exchange.work?.finish(false)
  }
  const channel =
    origin.by === 'http'
      ? httpChannel(deps.ctx, exchange, origin, releaseSeat)
      : messageChannel(exchange, origin as WatchOrigin, releaseSeat)
  if (call === undefined) {
    yield* watchKabukiApi(
      createKabukiApiCall(deps.virtual, target.resource as ResourceRequest, target.query, incoming),
      channel
    )
    return void (origin.by === 'http' && origin.stream.end())
  }
  const { handler } = call
  const streamFlow =
    handler !== undefined && 'stream' in handler ? handler.stream(registry, call, channel) : watch(deps, call, channel)
  yield* measureLongRunning(deps, exchange, call, streamFlow)
  if (origin.by === 'http') origin.stream.end()
}

function* serveRelay(deps: StreamDependencies, exchange: Exchange, request: HttpRequest): Flow<void> {
  const { incoming, call, remote, responseHeaders } = exchange
  const findRoute = call && routeResolverOf(call, incoming)
  if (call !== undefined && findRoute !== undefined) {
    const route = yield* findRoute(deps.registry, call, incoming)
    incoming.auditRecord?.recordResponseStart(101)
    incoming.historyRecord?.recordResponseStarted(101)
    const streamFlow =
      'answer' in route
        ? sendStubbedOutput(deps.registry, request.id, route)
        : relay(deps.registry, incoming, request.id, route)
    yield* measureLongRunning(deps, exchange, call, streamFlow)
  } else if (remote !== undefined) {
    const { reply, isSent } = yield* relayRemote(deps.aggregation, remote, incoming, request.id, responseHeaders)
    incoming.auditRecord?.recordResponse(reply)
    incoming.historyRecord?.recordResponseStarted(reply.status)
    if (!isSent)
      sendResponseNow(deps.ctx, request, { reply, warnings: [], form: 'forwarded' }, undefined, responseHeaders)
  }
}

type HttpOrigin = Extract<RequestOrigin, { by: 'http' }>
type WatchOrigin = Extract<RequestOrigin, { by: 'watch' }>

function httpChannel(
  ctx: ServerContext,
  { incoming, call, responseMode, responseHeaders }: Exchange,
  origin: HttpOrigin,
  releaseSeat: () => void
): WatchChannel & LogChannel {
  const { request, stream } = origin
  const contentType =
    responseMode === 'log'
      ? 'text/plain'
      : call?.accepted.form === 'protobuf'
        ? `${protobufType};stream=watch`
        : jsonType
  const text = `GET ${incoming.url} by ${incoming.agent.split(/[/\s]/)[0] || 'somebody'} (${request.id})`
  const recordResponseStart = (status: number): void => {
    incoming.auditRecord?.recordResponseStart(status)
    incoming.historyRecord?.recordResponseStarted(status)
  }
  const direct: LogChannel['direct'] = {
    id: request.id,
    head: () => responseHeadersOf({ contentType }, call?.warnings ?? [], responseHeaders),
    onStarted() {
      recordResponseStart(200)
      stream.isRelayed = true
    }
  }
  const begin = (status = 200): void => {
    recordResponseStart(status)
    stream.begin({ status, contentType }, call?.warnings ?? [], responseHeaders)
  }
  const listener = { id: request.id }
  const close: WatchChannel['close'] = how => {
    stream[how]()
    ctx.tell(ctx.self, 'httpClosed', listener) // This message ends the flow that serves the request.
  }
  return {
    watchRequest: { from: `${ctx.self}:http`, text },
    listener,
    begin,
    onCaughtUp: releaseSeat,
    tell: stream.tell,
    send: stream.send,
    close,
    direct
  }
}

/** The stream is opened on first use, so that the request can still be rejected until then. */
function messageChannel(
  { incoming }: Exchange,
  { from, open }: WatchOrigin,
  releaseSeat: () => void
): WatchChannel & LogChannel {
  let opened: Sink<Uint8Array> | undefined
  const listener = {
    get sink() {
      opened ??= open()
      return opened
    }
  }
  function* send(bytes: Uint8Array): Flow<boolean> {
    while (!listener.sink.push(bytes)) if (!(yield* waitForCredit(listener.sink))) return false
    return true
  }
  const watchRequest = { from, text: `GET ${incoming.url}` }
  const close: WatchChannel['close'] = how =>
    listener.sink.end(how === 'end' ? undefined : failIndefinitely('reset', 'the stream was reset'))
  return {
    watchRequest,
    listener,
    begin: () => void listener.sink,
    onCaughtUp: releaseSeat,
    tell: bytes => listener.sink.push(bytes),
    send,
    close
  }
}
