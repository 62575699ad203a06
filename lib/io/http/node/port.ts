// Implements the HTTP port with node:http and node:http2. Its guarantees are described in lib/io/http/protocol.ts.

import {
  type Actor,
  type AnyActor,
  type DeferredReply,
  machineOf,
  type PortFactory,
  type Ref,
  type Rejection,
  rejectOnThrow
} from '../../../runtime/actor/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { Listeners, Network } from '../../network/index.js'
import {
  bufferedBytesMax,
  type HttpOwner,
  type HttpProtocol,
  type HttpRequest,
  type HttpResponse,
  type HttpStreamsProtocol
} from '../index.js'
import { BacklogMonitor } from './backlog-monitor.js'
import type { Exchange } from './exchange.js'
import { GzippedBody } from './gzipped-body.js'
import { HttpListener, type HttpListenerEvents } from './listener.js'
import { createStreamHandlers } from './streams/upgrade-and-relay-handlers.js'

/** Socket events, which the port sends to itself as messages. */
interface HttpEvents {
  began(event: { readonly exchange: Exchange; readonly request: HttpRequest }): void
  gone(exchange: Exchange): void
  listening(event: ListenResult): void
  drained(event: PendingDrain): void
  settled(event: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
  run(action: () => void): void
}
interface ListenResult {
  readonly deferredReply: DeferredReply<{ readonly port: number }>
  readonly outcome: { readonly port: number } | Rejection
}
interface PendingDrain {
  readonly deferredReply: DeferredReply<void>
  waiting: number
}

interface State {
  readonly owner: Ref<HttpOwner>
  readonly listeners: Listeners<HttpListener>
  readonly exchanges: Map<number, Exchange>
}

type ResponseHandlers = Pick<
  Actor<HttpProtocol & HttpEvents, undefined, State>['on'],
  'respond' | 'begin' | 'write' | 'end' | 'abort'
>
type StreamHandlers = Pick<Actor<HttpProtocol, undefined, State>['on'], keyof HttpStreamsProtocol>

/** Without `services`, the port cannot reach other servers and so cannot relay requests. */
export const createHttpPort =
  (services?: PortServices): PortFactory =>
  (owner, post) => {
    const network = services && new Network(services)
    const exchanges = new Map<number, Exchange>()
    const events = createListenerEvents(network, owner, exchanges, post)
    const port: Actor<HttpProtocol & HttpEvents, undefined, State> = {
      name: 'http',
      guarded: true,
      init: () => ({ owner: owner as Ref<HttpOwner>, listeners: new Listeners(network?.addresses), exchanges }),
      on: {
        listen(ctx, state, options) {
          const deferredReply = ctx.defer()
          state.listeners.listen(new HttpListener(options, events), options, outcome =>
            post('listening', { deferredReply, outcome })
          )
          return deferredReply
        },
        closeListener: (_ctx, { listeners }, listener) => listeners.close(listener),
        identify: (_ctx, { listeners }, listener) =>
          rejectOnThrow('invalid', () => listeners.at(listener)?.setCertificate(listener)),
        drain: (_ctx, { listeners }) => ({
          connections: listeners.all.reduce((sum, listener) => sum + listener.drain(), 0)
        }),
        ...createResponseHandlers(post),
        authenticated: (_ctx, state, { id }) => state.exchanges.get(id)?.authenticated(),
        resetConnection: (_ctx, state, { id }) => removeExchange(state, id)?.resetConnection(),
        dropConnection: (_ctx, state, { id }) => removeExchange(state, id)?.dropConnection(),
        began(ctx, state, { exchange, request }) {
          if (exchange.closed) return
          state.exchanges.set(exchange.id, exchange)
          ctx.tell(state.owner, 'httpRequest', request)
        },
        gone(ctx, state, { id, responded }) {
          if (state.exchanges.delete(id) && !responded) ctx.tell(state.owner, 'httpClosed', { id })
        },
        ...(createStreamHandlers(network, machineOf(owner), exchanges, post) as StreamHandlers),
        run: (_ctx, _state, action) => void action(),
        settled: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome),
        listening(ctx, state, { deferredReply, outcome }) {
          ctx.reply(deferredReply, outcome)
          if ('port' in outcome) ctx.show({ listeners: state.listeners.size })
        },
        drained(ctx, _state, draining) {
          if (--draining.waiting === 0) ctx.reply(draining.deferredReply, undefined)
        }
      },
      stopping: (_ctx, { listeners }) => listeners.closeAll()
    }
    return port as AnyActor
  }

/** Creates the callbacks through which the listeners report connections and requests to the port. */
function createListenerEvents(
  network: Network | undefined,
  owner: string,
  exchanges: State['exchanges'],
  post: (type: string, body: unknown) => void
): HttpListenerEvents {
  let lastId = 0
  return {
    nameOf: (address: string) => network?.addresses.nameOf(address) ?? address,
    ...(network && { addresses: network.addresses }),
    secured: (socket, commonName) => network?.accept(socket, commonName, machineOf(owner)),
    acceptedFromOutside: socket => network?.acceptFromOutside(socket, machineOf(owner)),
    ...(network?.addresses.hasGuests === true && { isRemote: (name: string) => network.addresses.isGuest(name) }),
    nextExchangeId: () => ++lastId,
    request: (exchange: Exchange, request: HttpRequest) => post('began', { exchange, request }),
    closed: (exchange: Exchange) => (exchanges.has(exchange.id) ? post('gone', exchange) : undefined)
  }
}

/** Creates the handlers of the messages that send, stream or abort a response. */
function createResponseHandlers(post: (type: string, body: unknown) => void): ResponseHandlers {
  return {
    respond(ctx, state, response) {
      const exchange = respond(state, response)
      const isAwaited = exchange !== undefined && !exchange.closed && ctx.leftMs !== Number.POSITIVE_INFINITY
      return isAwaited ? replyWhenClosed(exchange, ctx.defer(), post) : undefined
    },
    begin: (_ctx, state, head) => startResponse(state.exchanges.get(head.id), head),
    write(ctx, state, { ids, bytes, backlogBytesMax = bufferedBytesMax }) {
      if (ctx.leftMs !== Number.POSITIVE_INFINITY) return writeAndAwaitDrain(state, ids, bytes, ctx.defer(), post)
      for (const stalled of writeAndFindStalled(state, ids, bytes, backlogBytesMax))
        ctx.tell(state.owner, 'httpStalled', stalled)
    },
    end(_ctx, state, { ids }) {
      for (const id of ids) {
        const exchange = removeExchange(state, id)
        if (exchange === undefined) continue
        exchange.responded = true
        exchange.writer.end()
      }
    },
    abort(_ctx, state, { ids }) {
      for (const id of ids) removeExchange(state, id)?.abort()
    }
  }
}

function startResponse(
  exchange: Exchange | undefined,
  { status, headers, encoding }: Omit<HttpResponse, 'body'>
): void {
  if (exchange === undefined || encoding === undefined) return exchange?.begin(status, headers)
  const vary = [headers.vary ?? [], 'Accept-Encoding'].flat()
  exchange.begin(status, { ...headers, 'content-encoding': encoding, vary })
  if (!exchange.closed) exchange.writer = new GzippedBody(exchange)
}

function respond(state: State, response: HttpResponse): Exchange | undefined {
  const { id, status, headers, body, encoding } = response
  const exchange = removeExchange(state, id)
  if (exchange === undefined) return undefined
  exchange.responded = true
  if (encoding === undefined) exchange.respond(status, headers, body)
  else {
    startResponse(exchange, response)
    for (const chunk of body instanceof Uint8Array ? [body] : body) exchange.writer.write(chunk)
    exchange.writer.end()
  }
  return exchange
}

/** Replies once the client has received the whole response or has disconnected. */
function replyWhenClosed(
  exchange: Exchange,
  deferredReply: DeferredReply<void>,
  post: (type: string, body: unknown) => void
): DeferredReply<void> {
  exchange.onClosed(() => post('settled', { deferredReply, outcome: undefined }))
  return deferredReply
}

/** Writes to each stream, and returns those that have just stalled. */
function writeAndFindStalled(
  state: State,
  ids: readonly number[],
  bytes: Uint8Array,
  backlogBytesMax: number
): readonly { readonly id: number; readonly bufferedBytes: number }[] {
  const stalled: { readonly id: number; readonly bufferedBytes: number }[] = []
  for (const id of ids) {
    const exchange = state.exchanges.get(id)
    if (exchange === undefined) continue
    const { writer } = exchange
    writer.write(bytes)
    exchange.backlog ??= new BacklogMonitor(writer)
    exchange.backlog.handleWrite(bytes.length, backlogBytesMax)
    const isStalled = exchange.backlog.hasStoppedReading || writer.bufferedBytes > bufferedBytesMax
    if (!isStalled || exchange.stalled) continue
    exchange.stalled = true
    stalled.push({ id, bufferedBytes: writer.bufferedBytes })
  }
  return stalled
}

/** Writes to each stream, and replies once all of them have drained. */
function writeAndAwaitDrain(
  state: State,
  ids: readonly number[],
  bytes: Uint8Array,
  deferredReply: DeferredReply<void>,
  post: (type: string, body: unknown) => void
): DeferredReply<void> | undefined {
  const full: Exchange[] = []
  for (const id of ids) {
    const exchange = state.exchanges.get(id)
    if (exchange !== undefined && !exchange.writer.write(bytes) && !exchange.closed) full.push(exchange)
  }
  const draining: PendingDrain = { deferredReply, waiting: full.length }
  if (full.length === 0) post('drained', Object.assign(draining, { waiting: 1 }))
  for (const exchange of full) exchange.writer.onDrained(() => post('drained', draining))
  return deferredReply
}

function removeExchange(state: State, id: number): Exchange | undefined {
  const exchange = state.exchanges.get(id)
  state.exchanges.delete(id)
  return exchange
}
