// Manages one listening socket of the gRPC port, with or without TLS, along with its connections and calls.
//
// It limits the connections, the streams per connection, the total calls and the handshake time. Invalid HTTP/2 closes
// only the offending connection.
//
// It uses node:http2 directly, because the server of grpc-js cannot reset the stream of a client that does not read,
// and cannot raise the limit on resets (docs/reference/etcd.md).

import { constants as tlsConstants } from 'node:crypto'
import {
  createSecureServer,
  createServer,
  type Http2SecureServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream
} from 'node:http2'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { registerListener, resetLimits, trackConnections, unregisterListener } from '../../network/index.js'
import { type GrpcListenOptions, grpcCodes } from '../index.js'
import { type CallEvents, ServerCall } from './call.js'

export interface GrpcListenerEvents extends CallEvents {
  nextCallId(): number
  /**
   * Reports a new call with its request message. For a client stream, `message` is null and the messages are reported
   * separately.
   */
  called(call: ServerCall, message: Uint8Array | null, headers: IncomingHttpHeaders, client: string | null): void
}

export const callsMax = 65_536
const streamsPerConnectionMax = 4096
const handshakeTimeoutMs = 10_000
const sessionMemoryMib = 256
const streamWindowBytes = 1 << 20
const connectionWindowBytes = 1 << 24
const headersBytesMax = 16_384 // This limit follows grpc-go's default settings.

export class GrpcListener {
  readonly server: Http2Server | Http2SecureServer
  readonly #options: GrpcListenOptions
  readonly #events: GrpcListenerEvents
  readonly #sockets: ReadonlySet<Socket>
  readonly #clients = new WeakMap<object, string | null>()
  /** Unary and server-streaming calls whose request message has not arrived yet. */
  readonly #awaitingMessage = new Map<ServerCall, IncomingHttpHeaders>()
  #calls = 0

  constructor(options: GrpcListenOptions, events: GrpcListenerEvents) {
    this.#options = options
    this.#events = events
    const settings = {
      ...resetLimits,
      maxSessionMemory: sessionMemoryMib,
      settings: {
        maxConcurrentStreams: streamsPerConnectionMax,
        initialWindowSize: streamWindowBytes,
        maxHeaderListSize: headersBytesMax
      }
    }
    this.server = options.tls === undefined ? createServer(settings) : secureServer(options.tls, settings)
    this.#sockets = trackConnections(this.server)
    this.#attachHandlers()
    registerListener(this)
  }

  get calls(): number {
    return this.#calls
  }

  close(): void {
    unregisterListener(this)
    this.server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #attachHandlers(): void {
    const { server } = this
    server.on('sessionError', () => undefined)
    server.on('session', (session: ServerHttp2Session) => {
      session.on('error', () => session.destroy())
      session.setLocalWindowSize(connectionWindowBytes)
    })
    server.removeAllListeners('stream')
    server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) =>
      this.#handleStream(stream, headers)
    )
  }

  #handleStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    if (headers[':method'] !== 'POST' || headers['content-type']?.startsWith('application/grpc') !== true) {
      stream.on('error', () => undefined)
      stream.respond({ ':status': headers[':method'] === 'POST' ? 415 : 405 }, { endStream: true })
      return
    }
    const call = new ServerCall(
      this.#events.nextCallId(),
      stream,
      headers,
      this.#options.messageBytesMax,
      this.#callEvents
    )
    this.#calls++
    stream.on('close', () => this.#calls--)
    const { methods } = this.#options
    const method = Object.hasOwn(methods, call.method) ? methods[call.method] : undefined
    if (method === undefined) return call.finish(grpcCodes.unimplemented, unknownMethodMessage(call.method, methods))
    if (this.#calls > callsMax) return call.finish(grpcCodes.resourceExhausted, `${callsMax} calls are open`)
    call.requestStream = method.requestStream
    if (method.requestStream) this.#events.called(call, null, headers, this.#clientOf(stream))
    else this.#awaitingMessage.set(call, headers)
    call.read()
  }

  /** A call with a single request message is only reported once that message has arrived. */
  readonly #callEvents: CallEvents = {
    message: (call, message) => {
      if (call.requestStream) return this.#events.message(call, message)
      const headers = this.#awaitingMessage.get(call)
      if (headers === undefined) return // Ignore extra messages, as grpc-go does.
      this.#awaitingMessage.delete(call)
      this.#events.called(call, message, headers, this.#clientOf(call.stream))
    },
    halfClosed: call => {
      if (call.requestStream) return this.#events.halfClosed(call)
      if (this.#awaitingMessage.delete(call)) call.finish(grpcCodes.internal, 'no message where one was expected')
    },
    closed: call => {
      if (!this.#awaitingMessage.delete(call)) this.#events.closed(call)
    },
    drained: call => this.#events.drained(call)
  }

  #clientOf(stream: ServerHttp2Stream): string | null {
    const { session } = stream
    if (session === undefined || this.#options.tls?.clientCaPem === undefined) return null
    return this.#clients.getOrInsertComputed(session, () => {
      const subject = (session.socket as TLSSocket).getPeerCertificate().subject as
        | { CN?: string | string[] }
        | undefined
      return [subject?.CN ?? []].flat()[0] ?? null
    })
  }
}

// The wording matches grpc-go.
function unknownMethodMessage(path: string, methods: GrpcListenOptions['methods']): string {
  const [, service = '', method = ''] = path.split('/')
  const isKnownService = Object.keys(methods).some(servedPath => servedPath.startsWith(`/${service}/`))
  return isKnownService ? `unknown method ${method} for service ${service}` : `unknown service ${service}`
}

function secureServer(tls: NonNullable<GrpcListenOptions['tls']>, settings: object): Http2SecureServer {
  return createSecureServer({
    ...settings,
    cert: tls.certPem,
    key: tls.keyPem,
    minVersion: 'TLSv1.2',
    handshakeTimeout: handshakeTimeoutMs,
    secureOptions: tlsConstants.SSL_OP_NO_TICKET, // A resumed session would not include the client certificate.
    ...(tls.clientCaPem === undefined ? {} : { ca: tls.clientCaPem, requestCert: true, rejectUnauthorized: true })
  })
}
