// Implements the HTTP port, with node:http for HTTP/1.1 and our own implementation of HTTP/2. Its guarantees are
// described in lib/io/http/protocol.ts.

import {
  type Actor,
  type AnyActor,
  attempt,
  type Later,
  machineOf,
  type PortFactory,
  type Ref,
  type Refusal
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
import type { Exchange } from './exchange.js'
import { GzippedBody } from './gzipped-body.js'
import { HttpListener, type ListenerEvents } from './listener.js'
import { bytesOf } from './parts.js'
import { httpStreams } from './streams/http-streams.js'

/** Socket events, which the port sends to itself as messages. */
interface HttpEvents {
  began(event: { readonly exchange: Exchange; readonly request: HttpRequest }): void
  gone(exchange: Exchange): void
  listening(event: Listening): void
  drained(event: Draining): void
  settled(event: { readonly later: Later<unknown>; readonly outcome: unknown }): void
  run(action: () => void): void
}
interface Listening {
  readonly later: Later<{ readonly port: number }>
  readonly outcome: { readonly port: number } | Refusal
}
interface Draining {
  readonly later: Later<void>
  waiting: number
}

interface State {
  readonly owner: Ref<HttpOwner>
  readonly listeners: Listeners<HttpListener>
  readonly exchanges: Map<number, Exchange>
}

type StreamHandlers = Pick<Actor<HttpProtocol, undefined, State>['on'], keyof HttpStreamsProtocol>

/** Without `services`, the port cannot reach other servers and so cannot relay requests. */
export const http =
  (services?: PortServices): PortFactory =>
  (owner, post) => {
    const network = services && new Network(services)
    let idLast = 0
    const exchanges = new Map<number, Exchange>()
    const events: ListenerEvents = {
      nameOf: (address: string) => network?.addresses.nameOf(address) ?? address,
      secured: (socket, commonName) => network?.accept(socket, commonName, machineOf(owner)),
      ...(network?.addresses.hasGuests === true && { isGuest: (name: string) => network.addresses.isGuest(name) }),
      exchangeId: () => ++idLast,
      request: (exchange: Exchange, request: HttpRequest) => post('began', { exchange, request }),
      closed: (exchange: Exchange) => (exchanges.has(exchange.id) ? post('gone', exchange) : undefined)
    }
    const port: Actor<HttpProtocol & HttpEvents, undefined, State> = {
      name: 'http',
      guarded: true,
      init: () => ({ owner: owner as Ref<HttpOwner>, listeners: new Listeners(), exchanges }),
      on: {
        listen(ctx, state, options) {
          const later = ctx.defer()
          state.listeners.listen(new HttpListener(options, events), options, outcome => post('listening', { later, outcome }))
          return later
        },
        closeListener: (_ctx, { listeners }, at) => listeners.close(at),
        identify: (_ctx, { listeners }, at) => attempt('invalid', () => listeners.at(at)?.identify(at)),
        respond(ctx, state, response) {
          const exchange = respond(state, response)
          const isAwaited = exchange !== undefined && !exchange.closed && ctx.leftMs !== Number.POSITIVE_INFINITY
          return isAwaited ? over(exchange, ctx.defer(), post) : undefined
        },
        begin: (_ctx, state, head) => begin(state.exchanges.get(head.id), head),
        write(ctx, state, { ids, bytes }) {
          if (ctx.leftMs !== Number.POSITIVE_INFINITY) return writeAsked(state, ids, bytes, ctx.defer(), post)
          for (const stalled of writeTold(state, ids, bytes)) ctx.tell(state.owner, 'httpStalled', stalled)
        },
        end(_ctx, state, { ids }) {
          for (const id of ids) {
            const exchange = take(state, id)
            if (exchange === undefined) continue
            exchange.answered = true
            exchange.writer.end()
          }
        },
        abort(_ctx, state, { ids }) {
          for (const id of ids) take(state, id)?.abort()
        },
        authenticated: (_ctx, state, { id }) => state.exchanges.get(id)?.authenticated(),
        resetConnection: (_ctx, state, { id }) => take(state, id)?.resetConnection(),
        dropConnection: (_ctx, state, { id }) => take(state, id)?.dropConnection(),
        began(ctx, state, { exchange, request }) {
          if (exchange.closed) return
          state.exchanges.set(exchange.id, exchange)
          ctx.tell(state.owner, 'httpRequest', request)
        },
        gone(ctx, state, { id, answered }) {
          if (state.exchanges.delete(id) && !answered) ctx.tell(state.owner, 'httpClosed', { id })
        },
        ...(httpStreams(network, machineOf(owner), exchanges, post) as StreamHandlers),
        run: (_ctx, _state, action) => void action(),
        settled: (ctx, _state, { later, outcome }) => ctx.answer(later, outcome),
        listening(ctx, state, { later, outcome }) {
          ctx.answer(later, outcome)
          if ('port' in outcome) ctx.show({ listeners: state.listeners.size })
        },
        drained(ctx, _state, draining) {
          if (--draining.waiting === 0) ctx.answer(draining.later, undefined)
        }
      },
      stopping: (_ctx, { listeners }) => listeners.closeAll()
    }
    return port as AnyActor
  }

function begin(exchange: Exchange | undefined, { status, headers, encoding }: Omit<HttpResponse, 'body'>): void {
  if (exchange === undefined || encoding === undefined) return exchange?.begin(status, headers)
  const vary = [headers.vary ?? [], 'Accept-Encoding'].flat()
  exchange.begin(status, { ...headers, 'content-encoding': encoding, vary })
  if (!exchange.closed) exchange.writer = new GzippedBody(exchange)
}

function respond(state: State, response: HttpResponse): Exchange | undefined {
  const { id, status, headers, body, encoding } = response
  const exchange = take(state, id)
  if (exchange === undefined) return undefined
  exchange.answered = true
  if (encoding === undefined) exchange.respond(status, headers, bytesOf(body))
  else {
    begin(exchange, response)
    for (const part of body instanceof Uint8Array ? [body] : body) exchange.writer.write(part)
    exchange.writer.end()
  }
  return exchange
}

/** Replies once the client has received the whole response or has disconnected. */
function over(exchange: Exchange, later: Later<void>, post: (type: string, body: unknown) => void): Later<void> {
  exchange.onGone(() => post('settled', { later, outcome: undefined }))
  return later
}

/** Writes to each stream, and returns those that have just exceeded the buffer limit. */
function writeTold(
  state: State,
  ids: readonly number[],
  bytes: Uint8Array
): readonly { readonly id: number; readonly bufferedBytes: number }[] {
  const stalled: { readonly id: number; readonly bufferedBytes: number }[] = []
  for (const id of ids) {
    const exchange = state.exchanges.get(id)
    if (exchange === undefined || exchange.writer.write(bytes) || exchange.writer.bufferedBytes <= bufferedBytesMax || exchange.stalled)
      continue
    exchange.stalled = true
    stalled.push({ id, bufferedBytes: exchange.writer.bufferedBytes })
  }
  return stalled
}

/** Writes to each stream, and replies once all of them have drained. */
function writeAsked(
  state: State,
  ids: readonly number[],
  bytes: Uint8Array,
  later: Later<void>,
  post: (type: string, body: unknown) => void
): Later<void> | undefined {
  const full: Exchange[] = []
  for (const id of ids) {
    const exchange = state.exchanges.get(id)
    if (exchange !== undefined && !exchange.writer.write(bytes) && !exchange.closed) full.push(exchange)
  }
  const draining: Draining = { later, waiting: full.length }
  if (full.length === 0) post('drained', Object.assign(draining, { waiting: 1 }))
  for (const exchange of full) exchange.writer.onDrained(() => post('drained', draining))
  return later
}

function take(state: State, id: number): Exchange | undefined {
  const exchange = state.exchanges.get(id)
  state.exchanges.delete(id)
  return exchange
}
