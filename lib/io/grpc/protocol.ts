// Defines the port that serves gRPC on a real socket. It passes unary calls to its owner whole, and streams message by
// message.
//
// The port handles HTTP/2, TLS, framing, deadlines and limits, and the owner interprets the messages. Incoming messages
// have no frame header. Outgoing messages already include one (`frameHeaderBytes`, without compression), so the same
// bytes can be written unchanged to any number of streams.
//
// Every call that reaches the owner is either finished by the owner or followed by exactly one `grpcClosed`, which
// means that the client cancelled, exceeded its deadline or violated the protocol. After that, the owner receives
// nothing more for the call.

import type { PortKind } from '../../runtime/actor/index.js'
import type { ListeningProtocol, ServerOptions } from '../sockets/index.js'

export const grpcPort: PortKind<GrpcProtocol> = { name: 'grpc' }

/**
 * The messages that the owner sends to the port. They identify a call by its `id`, and are ignored if the call has
 * ended.
 */
export interface GrpcProtocol extends ListeningProtocol<GrpcListenOptions> {
  /** Sends a single response message and ends the call with status OK. */
  respond(response: { readonly id: number; readonly frame: Uint8Array }): void
  /**
   * Works like `respond`, for a large response. Replies once the client has received it or has disconnected. If that
   * takes longer than `withinMs`, the stream is reset.
   */
  deliver(response: { readonly id: number; readonly frame: Uint8Array; readonly withinMs: number }): object
  /**
   * Sends the same message on each stream. A stream that buffers more than `bufferedMessageBytesMax` is reported with
   * `grpcStalled`.
   */
  send(fanout: { readonly ids: readonly number[]; readonly frame: Uint8Array }): void
  /** Ends a call with a status, which arrives after all earlier messages. */
  finish(end: { readonly id: number } & GrpcStatus): void
}

export interface GrpcStatus {
  readonly code: number // One of `grpcCodes`.
  readonly text: string
}

/**
 * If `clientCaPem` is set, clients must present a certificate signed by one of its CAs. Other connections are closed.
 */
export interface GrpcListenOptions extends ServerOptions {
  /**
   * The served methods by path, such as `/etcdserverpb.KV/Put`. The port responds to any other method with
   * Unimplemented.
   */
  readonly methods: Readonly<Record<string, { readonly requestStream: boolean }>>
  readonly messageBytesMax: number // The size limit for a received message. A larger message ends its call.
}

/** The messages that the port's owner must handle. All are sent with `tell`. */
export interface GrpcOwner {
  grpcCall(call: GrpcCall): void
  /** Delivers the next message of a client stream. */
  grpcMessage(message: { readonly id: number; readonly message: Uint8Array }): void
  /** The client has finished sending, but still reads responses. */
  grpcHalfClosed(call: { readonly id: number }): void
  grpcClosed(call: { readonly id: number }): void
  /** The client is not reading the stream. `grpcDrained` follows when it catches up, unless the call ends first. */
  grpcStalled(call: { readonly id: number; readonly bufferedBytes: number }): void
  grpcDrained(call: { readonly id: number }): void
}

export interface GrpcCall {
  readonly id: number
  readonly method: string
  /** The request of a unary or server-streaming method. Null for other methods, whose messages follow. */
  readonly message: Uint8Array | null
  readonly timeoutMs: number // The port ends the call after this time. Infinity means that there is no deadline.
  /** The client's custom headers, excluding those of HTTP/2 and gRPC. */
  readonly metadata: Readonly<Record<string, string>>
  /** The common name of a verified client certificate. */
  readonly client: string | null
}

/** The standard gRPC status codes. */
export const grpcCodes = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16
} as const

/** Returns the name of a status code, such as `deadlineExceeded` for 4. */
export const grpcCodeName = (code: number): string | undefined => Object.keys(grpcCodes)[code]

export const bufferedMessageBytesMax = 4 << 20

/**
 * The number of unread stream messages that a client port buffers for its owner before it applies backpressure to the
 * server.
 */
export const grpcStreamMessagesMax = 64
