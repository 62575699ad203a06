// Defines the port that makes unary and streaming gRPC calls, each to an endpoint that the port's owner chooses.
//
// The port handles HTTP/2, TLS, framing and connections. The owner chooses the endpoint, encodes the messages and
// handles failures. The port never retries. A failure has a gRPC code (such as `UNAVAILABLE`) and a message. It is
// definite if the server rejected the call, or if nothing was sent because no connection could be made. Deadlines,
// broken connections and all other codes are indefinite: the server may have executed the call, or may still do so.

import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const grpcClientPort: PortKind<GrpcClientProtocol> = { name: 'grpc-client' }

export interface GrpcClientProtocol {
  /**
   * Sets the endpoints. Connections are opened on first use and reopened after they break. A second call replaces the
   * endpoints, which ends open streams but lets unary calls finish. Rejects with `invalid` if a URL or a certificate
   * cannot be parsed.
   */
  connect(options: GrpcConnectOptions): void
  /** Sends one request and returns the response. The call inherits the caller's deadline. */
  unary(call: GrpcUnaryCall): Uint8Array
  /**
   * Opens a stream of the server's messages, which ends with the server's status. Closing the stream cancels the call.
   */
  stream(call: GrpcStreamCall): Stream<Uint8Array>
  /** Sends another message on a stream. The message is dropped if the stream has ended. */
  send(message: { readonly stream: number; readonly message: Uint8Array }): void
  /** Returns the state of each connection. */
  state(): readonly { readonly endpoint: string; readonly state: GrpcConnectionState }[]
}

export type GrpcConnectionState = 'idle' | 'connecting' | 'ready' | 'failing'

export interface GrpcConnectOptions {
  /** Each endpoint is `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[]
  /**
   * The TLS settings for https endpoints. By default, the system's CAs are trusted and no client certificate is sent.
   */
  readonly tls?: { readonly caPem?: string; readonly certPem?: string; readonly keyPem?: string }
  /** Metadata to send with every call, such as a token. */
  readonly metadata?: Readonly<Record<string, string>>
}

export interface GrpcUnaryCall {
  readonly endpoint: string
  readonly method: string // For example, `/etcdserverpb.KV/Range`.
  readonly message: Uint8Array
  readonly metadata?: Readonly<Record<string, string>>
}

export interface GrpcStreamCall {
  /** An id that the owner chooses and later passes to `send`. It must not be in use. */
  readonly stream: number
  readonly endpoint: string
  readonly method: string
  /** The first message. */
  readonly message: Uint8Array
  readonly metadata?: Readonly<Record<string, string>>
}

/** The limit on concurrent unary calls of one owner. Further calls are rejected as `overloaded`. */
export const grpcCallsMax = 4096
export const grpcStreamsMax = 256
