// Implements the gRPC client port, with one channel per endpoint. Failures have the same codes and messages as in the
// standard gRPC clients.

import { connect, isIP } from 'node:net'
import { connect as connectSecurely, createSecureContext } from 'node:tls'
import {
  type Actor,
  type AnyActor,
  type DeferredReply,
  failIndefinitely,
  type PortFactory,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { type CallResult, Channel, type ResponseStreamEvents, ResponseStreams } from '../../grpc/client/index.js'
import { grpcCodeName, grpcCodes } from '../../grpc/index.js'
import { dialHost, hasOwnNetwork } from '../../network/index.js'
import {
  type GrpcClientProtocol,
  type GrpcConnectOptions,
  type GrpcUnaryCall,
  grpcCallsMax,
  grpcStreamsMax
} from '../index.js'

interface GrpcClientEvents extends ResponseStreamEvents {
  answered(response: {
    readonly deferredReply: DeferredReply<Uint8Array>
    readonly outcome: Uint8Array | Rejection
  }): void
}

interface State {
  channels: ReadonlyMap<string, Channel>
  metadata: Readonly<Record<string, string>>
  calls: number
}

const responseBytesMax = 2 ** 31 - 1 // Like etcd's own client, we accept responses of any size.

/**
 * Matches the codes that mean the server did not execute the call. It may return others, such as `UNAVAILABLE` or
 * `ABORTED`, for a call that it had started.
 */
const definiteCodePattern =
  /^(?:INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|UNAUTHENTICATED|RESOURCE_EXHAUSTED|FAILED_PRECONDITION|OUT_OF_RANGE|UNIMPLEMENTED)$/

/**
 * The gRPC code for a response that has only an HTTP status, such as one from a proxy (grpc,
 * doc/http-grpc-status-mapping.md).
 */
const codeByHttpStatus: Readonly<Record<number, string>> = {
  ...{ 400: 'INTERNAL', 401: 'UNAUTHENTICATED', 403: 'PERMISSION_DENIED', 404: 'UNIMPLEMENTED' },
  ...{ 429: 'UNAVAILABLE', 502: 'UNAVAILABLE', 503: 'UNAVAILABLE', 504: 'UNAVAILABLE' }
}

export const createGrpcClientPort = (): PortFactory => (_owner, post) => {
  const streams = new ResponseStreams(post, toGrpcRejection)
  const close = ({ channels }: State): void => {
    for (const { call } of streams.all) call.cancel()
    for (const channel of channels.values()) channel.disconnect()
  }
  const port: Actor<GrpcClientProtocol & GrpcClientEvents, undefined, State> = {
    name: 'grpc-client',
    guarded: true,
    mailboxMax: 1 << 18, // No event may be dropped. The limits on calls and streams already bound their number.
    init: () => ({ channels: new Map(), metadata: {}, calls: 0 }),
    on: {
      connect(_ctx, state, options) {
        const channels = createChannels(options)
        if (typeof channels === 'string') return reject('invalid', channels)
        close(state)
        return void Object.assign(state, { channels, metadata: options.metadata ?? {} })
      },
      unary(ctx, state, call) {
        const channel = state.channels.get(call.endpoint)
        if (channel === undefined) return reject('invalid', `no endpoint is called ${call.endpoint}`)
        if (state.calls >= grpcCallsMax) return reject('overloaded', `${grpcCallsMax} calls are under way`)
        state.calls++
        const deferredReply = ctx.defer()
        channel.unary({ ...requestOf(state, call), timeoutMs: ctx.leftMs }, (result, response) =>
          post('answered', {
            deferredReply,
            outcome:
              toGrpcRejection(result) ?? response ?? failIndefinitely('INTERNAL', 'the answer is not one message')
          })
        )
        return deferredReply
      },
      answered(ctx, state, { deferredReply, outcome }) {
        state.calls--
        ctx.reply(deferredReply, outcome)
      },
      stream(ctx, state, call) {
        const channel = state.channels.get(call.endpoint)
        if (channel === undefined) return reject('invalid', `no endpoint is called ${call.endpoint}`)
        if (streams.all.some(({ id }) => id === call.stream))
          return reject('invalid', `a stream ${call.stream} is open`)
        if (streams.all.length >= grpcStreamsMax) return reject('overloaded', `${grpcStreamsMax} streams are open`)
        return streams.start(ctx.stream(), channel, { ...requestOf(state, call), staysOpen: true }, call.stream)
      },
      send: (_ctx, _state, { stream, message }) => streams.all.find(({ id }) => id === stream)?.call.send(message),
      received: (_ctx, _state, { sink }) => streams.flush(sink),
      state: (_ctx, { channels }) => [...channels].map(([endpoint, { state }]) => ({ endpoint, state }))
    },
    sink: (_ctx, _state, sink, event) => streams.handleSinkEvent(sink, event),
    stopping: (_ctx, state) => close(state)
  }
  return port as unknown as AnyActor
}

/** Returns an error message if the options are invalid. */
export function createChannels({
  endpoints,
  tls: { caPem: ca, certPem: cert, keyPem: key } = {}
}: GrpcConnectOptions): Map<string, Channel> | string {
  const createChannel = (endpoint: string): Channel => {
    const { protocol, origin, hostname, port } = new URL(endpoint)
    if (protocol !== 'http:' && protocol !== 'https:')
      throw new Error(`${endpoint} is not http://host:port or https://host:port`)
    const host = hostname.replace(/^\[|\]$/g, '')
    if (protocol === 'http:') {
      const dial = () =>
        hasOwnNetwork() ? dialHost(host, Number(port || 80)) : connect({ host, port: Number(port || 80) })
      return new Channel(origin, dial, { pings: true })
    }
    // An IP address is not allowed as a server name (RFC 6066 §3).
    const name = isIP(host) === 0 && { servername: host }
    const options = {
      host,
      port: Number(port || 443),
      ...name,
      ALPNProtocols: ['h2'],
      secureContext: createSecureContext({ ca, cert, key })
    }
    const dialThroughRelay = async () => connectSecurely({ ...options, socket: await dialHost(host, options.port) })
    return new Channel(origin, () => (hasOwnNetwork() ? dialThroughRelay() : connectSecurely(options)), { pings: true })
  }
  try {
    return new Map(endpoints.map(endpoint => [endpoint, createChannel(endpoint)]))
  } catch (error) {
    return (error as Error).message
  }
}

const requestOf = (state: State, { method, message, metadata }: GrpcUnaryCall) => ({
  method,
  message,
  responseBytesMax,
  metadata: { ...state.metadata, ...metadata }
})

export function toGrpcRejection({ by, code, text, wasSent, httpStatus = 200 }: CallResult): Rejection | undefined {
  if (code === grpcCodes.ok) return undefined
  const name = grpcCodeName(code)?.replace(/[A-Z]/g, '_$&').toUpperCase() ?? String(code)
  if (!wasSent) return reject(name, by === 'connection' ? `No connection established. Last error: ${text}` : text)
  if (by === 'server') return rejectionForCode(name, text)
  return httpStatus === 200
    ? failIndefinitely(name, text)
    : rejectionForCode(codeByHttpStatus[httpStatus] ?? 'UNKNOWN', `Received HTTP status code ${httpStatus}`)
}

const rejectionForCode = (name: string, text: string): Rejection =>
  definiteCodePattern.test(name) ? reject(name, text) : failIndefinitely(name, text)
