// Serves long-running requests. These are watches and logs, over HTTP or in process, and requests that are relayed to another server.

import type { HttpRequest } from '../../../io/http/index.js'
import { credit, doubt, type Flow, type Sink } from '../../../runtime/actor/index.js'
import { type Aggregating, relayRemote } from '../aggregation/forwarding.js'
import type { ServerContext } from '../context/context.js'
import type { FlowControl } from '../flowcontrol/flow-control.js'
import { headersOf } from '../request/heads.js'
import { jsonType, protobufType } from '../request/negotiation.js'
import { respond } from '../request/replies.js'
import type { ResourceRequest } from '../request/request-info.js'
import { sayAnswer } from '../subresources/answered-commands.js'
import { type SubresourceRegistry, wayOf } from '../subresources/handlers.js'
import { relay } from '../subresources/kubelets.js'
import type { LogChannel } from '../subresources/logs.js'
import type { Channel } from '../verbs/open-watch.js'
import { type Watching, watch } from '../verbs/watching.js'
import { ownCallOf } from '../virtual/own/asking.js'
import { watchOwn } from '../virtual/own/watching.js'
import type { VirtualContext } from '../virtual/virtual-resources.js'
import type { Exchange, Origin } from './filter.js'
import { type Measuring, measuredStay } from './metrics.js'

export interface Streaming extends Measuring, Watching {
  readonly registry: SubresourceRegistry
  readonly aggregation: Aggregating
  readonly virtual: VirtualContext
  readonly flowControl: FlowControl
}

export function* stream(parts: Streaming, exchange: Exchange): Flow<undefined> {
  const { registry } = parts
  const { origin, incoming, response } = exchange
  if (origin.by === 'http' && (response === 'relay' || response === 'connection'))
    return void (yield* relayed(parts, exchange, origin.request))
  const { call, target } = exchange
  const joined = (): void => parts.flowControl.leave(exchange.seat)
  const channel =
    origin.by === 'http' ? httpChannel(parts.ctx, exchange, origin, joined) : messageChannel(exchange, origin as ByWatch, joined)
  if (call === undefined) {
    yield* watchOwn(ownCallOf(parts.virtual, target.resource as ResourceRequest, target.query, incoming), channel)
    return void (origin.by === 'http' && origin.stream.end())
  }
  const { handler } = call
  const stay = handler !== undefined && 'stream' in handler ? handler.stream(registry, call, channel) : watch(parts, call, channel)
  yield* measuredStay(parts, incoming, call, stay)
  if (origin.by === 'http') origin.stream.end()
}

function* relayed(parts: Streaming, { incoming, call, remote, marks }: Exchange, request: HttpRequest): Flow<void> {
  const findWay = call && wayOf(call, incoming)
  if (call !== undefined && findWay !== undefined) {
    const way = yield* findWay(parts.registry, call, incoming)
    incoming.audited?.begins(101)
    incoming.record?.begins(101)
    const stay = 'answer' in way ? sayAnswer(parts.registry, request.id, way) : relay(parts.registry, incoming, request.id, way)
    yield* measuredStay(parts, incoming, call, stay)
  } else if (remote !== undefined) {
    const { reply, isSent } = yield* relayRemote(parts.aggregation, remote, incoming, request.id, marks)
    incoming.audited?.answers(reply)
    incoming.record?.begins(reply.status)
    if (!isSent) respond(parts.ctx, request, { reply, warnings: [], form: 'forwarded' }, undefined, marks)
  }
}

type ByHttp = Extract<Origin, { by: 'http' }>
type ByWatch = Extract<Origin, { by: 'watch' }>

function httpChannel(
  ctx: ServerContext,
  { incoming, call, response, marks }: Exchange,
  origin: ByHttp,
  joined: () => void
): Channel & LogChannel {
  const { request, stream } = origin
  const contentType = response === 'log' ? 'text/plain' : call?.accepted.form === 'protobuf' ? `${protobufType};stream=watch` : jsonType
  const text = `GET ${incoming.url} by ${incoming.agent.split(/[/\s]/)[0] || 'somebody'} (${request.id})`
  const note = (status: number): void => {
    incoming.audited?.begins(status)
    incoming.record?.begins(status)
  }
  const direct: LogChannel['direct'] = {
    id: request.id,
    head: () => headersOf({ contentType }, call?.warnings ?? [], marks),
    begun() {
      note(200)
      stream.isRelayed = true
    }
  }
  const begin = (status = 200): void => {
    note(status)
    stream.begin({ status, contentType }, call?.warnings ?? [], marks)
  }
  const listener = { id: request.id }
  const close: Channel['close'] = how => {
    stream[how]()
    ctx.tell(ctx.self, 'httpClosed', listener) // This message ends the flow that serves the request.
  }
  return { asked: { from: `${ctx.self}:http`, text }, listener, begin, joined, tell: stream.tell, send: stream.send, close, direct }
}

/** The stream is opened on first use, so that the request can still be rejected until then. */
function messageChannel({ incoming }: Exchange, { from, open }: ByWatch, joined: () => void): Channel & LogChannel {
  let opened: Sink<Uint8Array> | undefined
  const listener = {
    get sink() {
      opened ??= open()
      return opened
    }
  }
  function* send(bytes: Uint8Array): Flow<boolean> {
    while (!listener.sink.push(bytes)) if (!(yield* credit(listener.sink))) return false
    return true
  }
  const asked = { from, text: `GET ${incoming.url}`, isTied: incoming.heads === 'tied' }
  const close: Channel['close'] = how => listener.sink.end(how === 'end' ? undefined : doubt('down', 'the stream was reset'))
  return { asked, listener, begin: () => void listener.sink, joined, tell: bytes => listener.sink.push(bytes), send, close }
}
