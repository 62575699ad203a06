// Implements the gRPC server port with node:http2. Its guarantees are described in lib/io/grpc/protocol.ts.

import type { IncomingHttpHeaders } from 'node:http2'
import type { Actor, AnyActor, DeferredReply, PortFactory, Ref, Rejection } from '../../../runtime/actor/index.js'
import { reject } from '../../../runtime/actor/index.js'
import { Listeners } from '../../network/index.js'
import type { GrpcCall, GrpcListenOptions, GrpcOwner, GrpcProtocol } from '../index.js'
import type { ServerCall } from './call.js'
import { GrpcListener, type GrpcListenerEvents } from './listener.js'

/** Socket events, which the port sends to itself as messages. */
interface GrpcEvents {
  called(event: { readonly call: ServerCall; readonly told: GrpcCall }): void
  received(event: { readonly call: ServerCall; readonly message: Uint8Array }): void
  halfClosed(call: ServerCall): void
  gone(call: ServerCall): void
  drained(call: ServerCall): void
  delivered(event: { readonly deferredReply: DeferredReply<object> }): void
  listening(event: {
    readonly deferredReply: DeferredReply<{ readonly port: number }>
    readonly outcome: { readonly port: number } | Rejection
  }): void
}

interface State {
  readonly owner: Ref<GrpcOwner>
  readonly listeners: Listeners<GrpcListener>
  readonly calls: Map<number, ServerCall>
}

const transportHeaders = new Set([
  'te',
  'content-type',
  'user-agent',
  'grpc-timeout',
  'grpc-encoding',
  'grpc-accept-encoding'
])

export const createGrpcPort = (): PortFactory => (owner, post) => {
  const events = eventsOf(post)
  const port: Actor<GrpcProtocol & GrpcEvents, undefined, State> = {
    name: 'grpc',
    guarded: true,
    init: () => ({ owner: owner as Ref<GrpcOwner>, listeners: new Listeners(), calls: new Map() }),
    on: {
      listen(ctx, state, options) {
        const deferredReply = ctx.defer()
        listen(state, options, events, outcome => post('listening', { deferredReply, outcome }))
        return deferredReply
      },
      closeListener: (_ctx, { listeners }, address) => listeners.close(address),
      respond: (_ctx, state, { id, frame }) => removeCall(state, id)?.respond(frame),
      deliver(ctx, state, { id, frame, withinMs }) {
        const call = removeCall(state, id)
        if (call === undefined) return {}
        const deferredReply = ctx.defer()
        call.deliver(frame, withinMs, () => post('delivered', { deferredReply }))
        return deferredReply
      },
      delivered: (ctx, _state, { deferredReply }) => ctx.reply(deferredReply, {}),
      send(ctx, state, { ids, frame }) {
        for (const id of ids) {
          const call = state.calls.get(id)
          if (call !== undefined && !call.send(frame))
            ctx.tell(state.owner, 'grpcStalled', { id, bufferedBytes: call.bufferedBytes })
        }
      },
      finish: (_ctx, state, { id, code, text }) => removeCall(state, id)?.finish(code, text),
      called(ctx, state, { call, told: request }) {
        if (call.over) return
        state.calls.set(call.id, call)
        ctx.tell(state.owner, 'grpcCall', request)
      },
      received(ctx, state, { call, message }) {
        if (state.calls.has(call.id)) ctx.tell(state.owner, 'grpcMessage', { id: call.id, message })
      },
      halfClosed(ctx, state, { id }) {
        if (state.calls.has(id)) ctx.tell(state.owner, 'grpcHalfClosed', { id })
      },
      gone(ctx, state, { id }) {
        if (state.calls.delete(id)) ctx.tell(state.owner, 'grpcClosed', { id })
      },
      drained(ctx, state, { id }) {
        if (state.calls.has(id)) ctx.tell(state.owner, 'grpcDrained', { id })
      },
      listening: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome)
    },
    stopping: (_ctx, { listeners }) => listeners.closeAll()
  }
  return port as AnyActor
}

function eventsOf(post: (type: string, body: unknown) => void): GrpcListenerEvents {
  let lastId = 0
  return {
    nextCallId: () => ++lastId,
    called: (call, message, headers, client) => {
      const { id, method, timeoutMs } = call
      post('called', { call, told: { id, method, message, timeoutMs, metadata: metadataOf(headers), client } })
    },
    message: (call, message) => post('received', { call, message }),
    halfClosed: call => post('halfClosed', call),
    closed: call => post('gone', call),
    drained: call => post('drained', call)
  }
}

function listen(
  state: State,
  options: GrpcListenOptions,
  events: GrpcListenerEvents,
  done: (outcome: { readonly port: number } | Rejection) => void
): void {
  let listener: GrpcListener
  try {
    listener = new GrpcListener(options, events)
  } catch (error) {
    return done(reject('invalid', String(error))) // The certificates are invalid.
  }
  state.listeners.listen(listener, options, done)
}

function removeCall(state: State, id: number): ServerCall | undefined {
  const call = state.calls.get(id)
  state.calls.delete(id)
  return call
}

function metadataOf(headers: IncomingHttpHeaders): Readonly<Record<string, string>> {
  const metadata: Record<string, string> = {}
  for (const name in headers) {
    const value = headers[name]
    if (name.charCodeAt(0) === 58 || value === undefined || transportHeaders.has(name) || name === '__proto__') continue
    metadata[name] = Array.isArray(value) ? value.join(', ') : value
  }
  return metadata
}
