// Implements the gRPC client port, with one channel per endpoint. Failures have the same codes and messages as in the
// standard gRPC clients.

import { connect, isIP } from 'node:net'
import { connect as connectSecurely, createSecureContext } from 'node:tls'
import { type Actor, type AnyActor, doubt, type Later, type PortFactory, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type AnswerNotices, AnswerStreams, Channel, type Ending } from '../../grpc/client/index.js'
import { grpcCodeName, grpcCodes } from '../../grpc/index.js'
import { dialHost, hasOwnNetwork } from '../../network/index.js'
import { type GrpcClientProtocol, type GrpcConnectOptions, type GrpcUnaryCall, grpcCallsMax, grpcStreamsMax } from '../index.js'

interface Notices extends AnswerNotices {
  answered(answer: { readonly later: Later<Uint8Array>; readonly outcome: Uint8Array | Refusal }): void
}

interface State {
  channels: ReadonlyMap<string, Channel>
  metadata: Readonly<Record<string, string>>
  calls: number
}

const answerBytesMax = 2 ** 31 - 1 // Like etcd's own client, we accept responses of any size.

/**
 * Matches the codes that mean the server did not execute the call. It may return others, such as `UNAVAILABLE` or
 * `ABORTED`, for a call that it had started.
 */
const declined =
  /^(?:INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|UNAUTHENTICATED|RESOURCE_EXHAUSTED|FAILED_PRECONDITION|OUT_OF_RANGE|UNIMPLEMENTED)$/

/** The gRPC code for a response that has only an HTTP status, such as one from a proxy (grpc, doc/http-grpc-status-mapping.md). */
const ofHttp: Readonly<Record<number, string>> = {
  ...{ 400: 'INTERNAL', 401: 'UNAUTHENTICATED', 403: 'PERMISSION_DENIED', 404: 'UNIMPLEMENTED' },
  ...{ 429: 'UNAVAILABLE', 502: 'UNAVAILABLE', 503: 'UNAVAILABLE', 504: 'UNAVAILABLE' }
}

export const grpcClient = (): PortFactory => (_owner, post) => {
  const streams = new AnswerStreams(post, refusalOf)
  const close = ({ channels }: State): void => {
    for (const { call } of streams.all) call.cancel()
    for (const channel of channels.values()) channel.disconnect()
  }
  const port: Actor<GrpcClientProtocol & Notices, undefined, State> = {
    name: 'grpc-client',
    guarded: true,
    mailboxMax: 1 << 18, // No event may be dropped. The limits on calls and streams already bound their number.
    init: () => ({ channels: new Map(), metadata: {}, calls: 0 }),
    on: {
      connect(_ctx, state, options) {
        const channels = channelsOf(options)
        if (typeof channels === 'string') return refuse('invalid', channels)
        close(state)
        return void Object.assign(state, { channels, metadata: options.metadata ?? {} })
      },
      unary(ctx, state, call) {
        const channel = state.channels.get(call.endpoint)
        if (channel === undefined) return refuse('invalid', `no endpoint is called ${call.endpoint}`)
        if (state.calls >= grpcCallsMax) return refuse('overloaded', `${grpcCallsMax} calls are under way`)
        state.calls++
        const later = ctx.defer()
        channel.unary({ ...requestOf(state, call), timeoutMs: ctx.leftMs }, (ending, answer) =>
          post('answered', { later, outcome: refusalOf(ending) ?? answer ?? doubt('INTERNAL', 'the answer is not one message') })
        )
        return later
      },
      answered(ctx, state, { later, outcome }) {
        state.calls--
        ctx.answer(later, outcome)
      },
      stream(ctx, state, call) {
        const channel = state.channels.get(call.endpoint)
        if (channel === undefined) return refuse('invalid', `no endpoint is called ${call.endpoint}`)
        if (streams.all.some(({ id }) => id === call.stream)) return refuse('invalid', `a stream ${call.stream} is open`)
        if (streams.all.length >= grpcStreamsMax) return refuse('overloaded', `${grpcStreamsMax} streams are open`)
        return streams.begin(ctx.stream(), channel, { ...requestOf(state, call), staysOpen: true }, call.stream)
      },
      send: (_ctx, _state, { stream, message }) => streams.all.find(({ id }) => id === stream)?.call.send(message),
      received: (_ctx, _state, { sink }) => streams.flush(sink),
      state: (_ctx, { channels }) => [...channels].map(([endpoint, { state }]) => ({ endpoint, state }))
    },
    sink: (_ctx, _state, sink, event) => streams.told(sink, event),
    stopping: (_ctx, state) => close(state)
  }
  return port as unknown as AnyActor
}

/** Returns an error message if the options are invalid. */
export function channelsOf({
  endpoints,
  tls: { caPem: ca, certPem: cert, keyPem: key } = {}
}: GrpcConnectOptions): Map<string, Channel> | string {
  const channelOf = (endpoint: string): Channel => {
    const { protocol, origin, hostname, port } = new URL(endpoint)
    if (protocol !== 'http:' && protocol !== 'https:') throw new Error(`${endpoint} is not http://host:port or https://host:port`)
    const host = hostname.replace(/^\[|\]$/g, '')
    if (protocol === 'http:') {
      const dial = () => (hasOwnNetwork() ? dialHost(host, Number(port || 80)) : connect({ host, port: Number(port || 80) }))
      return new Channel(origin, dial, { pings: true })
    }
    const name = isIP(host) === 0 && { servername: host } // An IP address is not allowed as a server name (RFC 6066 §3).
    const options = {
      host,
      port: Number(port || 443),
      ...name,
      ALPNProtocols: ['h2'],
      secureContext: createSecureContext({ ca, cert, key })
    }
    const relayed = async () => connectSecurely({ ...options, socket: await dialHost(host, options.port) })
    return new Channel(origin, () => (hasOwnNetwork() ? relayed() : connectSecurely(options)), { pings: true })
  }
  try {
    return new Map(endpoints.map(endpoint => [endpoint, channelOf(endpoint)]))
  } catch (error) {
    return (error as Error).message
  }
}

const requestOf = (state: State, { method, message, metadata }: GrpcUnaryCall) => ({
  method,
  message,
  answerBytesMax,
  metadata: { ...state.metadata, ...metadata }
})

export function refusalOf({ by, code, text, wasSent, httpStatus = 200 }: Ending): Refusal | undefined {
  if (code === grpcCodes.ok) return undefined
  const name = grpcCodeName(code)?.replace(/[A-Z]/g, '_$&').toUpperCase() ?? String(code)
  if (!wasSent) return refuse(name, by === 'connection' ? `No connection established. Last error: ${text}` : text)
  if (by === 'server') return said(name, text)
  return httpStatus === 200 ? doubt(name, text) : said(ofHttp[httpStatus] ?? 'UNKNOWN', `Received HTTP status code ${httpStatus}`)
}

const said = (name: string, text: string): Refusal => (declined.test(name) ? refuse(name, text) : doubt(name, text))
