// Defines the port that serves HTTP/1.1 and HTTP/2 on a real socket, and passes complete requests to its owner.
//
// The port handles TLS, framing, body limits and backpressure, and the owner decides how to respond. Bodies are raw
// bytes. A stream that buffers more than `bufferedBytesMax` is reported once as stalled, and may be aborted.

import type { PortKind } from '../../runtime/actor/index.js'
import type {
  HeaderFields,
  ListeningProtocol,
  OutgoingHeaders,
  ServerOptions,
  SocketAddress
} from '../sockets/index.js'
import type { HttpStreamsProtocol } from './upgrade-protocol.js'

export const httpPort: PortKind<HttpProtocol> = { name: 'http' }

/** The messages that the owner sends to the port. They identify a request by its `id`. */
export interface HttpProtocol extends HttpStreamsProtocol, ListeningProtocol<HttpListenOptions> {
  /** Replaces the certificate that a TLS listener presents to new connections. */
  identify(listener: SocketAddress & { readonly certPem: string; readonly keyPem: string }): void
  /**
   * Makes all listeners refuse new connections and requests, and close each connection once its requests have ended.
   * Returns how many connections are still open, and may be repeated for that purpose.
   */
  drain(): { readonly connections: number }
  /**
   * Sends a complete response. With `ask`, the reply comes once the client has received the response or has
   * disconnected.
   */
  respond(response: HttpResponse): void
  /** Sends the response headers. The body follows with `write` and `end`. */
  begin(response: Omit<HttpResponse, 'body'>): void
  /**
   * Writes the same bytes to any number of streams. With `tell`, a stream is reported as stalled if it exceeds
   * `bufferedBytesMax`, or if it exceeds `backlogBytesMax` and then accepts nothing for a moment. With `ask`, the reply
   * comes once every stream has accepted the bytes, so the owner can write a lot without stalling a stream. The port
   * ignores `revision`, which tells a trace how far the bytes advance a watch.
   */
  write(fanout: {
    readonly ids: readonly number[]
    readonly bytes: Uint8Array
    readonly backlogBytesMax?: number | undefined
    readonly revision?: number
  }): void
  end(streams: { readonly ids: readonly number[] }): void
  abort(streams: { readonly ids: readonly number[] }): void
  /**
   * Reports that the request's client has authenticated. The limits for unauthenticated connections then no longer
   * apply to its connection.
   */
  authenticated(request: { readonly id: number }): void
  /** Resets the TCP connection on which that request came, with all other requests on it. */
  resetConnection(request: { readonly id: number }): void
  /**
   * Leaves the connection on which that request came open, but sends nothing more on it and ignores what arrives, even
   * pings.
   */
  dropConnection(request: { readonly id: number }): void
}

/** If `clientCaPem` is set, the server requests client certificates, and accepts those signed by one of its CAs. */
export interface HttpListenOptions extends ServerOptions {
  readonly bodyBytesMax: number
  /**
   * Allows a request without a body to ask for a protocol upgrade. The owner then either responds normally or takes
   * over its streams. By default the `Upgrade` header is ignored.
   */
  readonly upgrades?: true
  /**
   * Applies strict limits (`unauthenticated-connections.ts`) to connections from other machines, until a client
   * certificate is accepted or the owner sends `authenticated`.
   */
  readonly awaitsProof?: true
  /**
   * Applies the faults of the link between the owner's machine and the outside, so that the host cannot reach an
   * isolated machine.
   */
  readonly facesOutside?: true
}

export interface HttpResponse {
  readonly id: number
  readonly status: number
  readonly headers: OutgoingHeaders
  /** Makes the port compress the body and set `Content-Encoding`. */
  readonly encoding?: 'gzip'
  /** An array of chunks is sent in order, as one body. */
  readonly body: Uint8Array | readonly Uint8Array[]
}

/** The messages that the port's owner must handle. All are sent with `tell`. */
export interface HttpOwner {
  httpRequest(request: HttpRequest): void
  /** The client disconnected before `respond` or `end` completed the response. Nothing more will be sent to it. */
  httpClosed(stream: { readonly id: number }): void
  /** The client is not reading the stream, and `bufferedBytes` are queued for it. */
  httpStalled(stream: { readonly id: number; readonly bufferedBytes: number }): void
}

export interface HttpRequest extends HeaderFields {
  readonly id: number
  readonly method: string
  readonly path: string // The raw path, including the query string.
  readonly body: Uint8Array
  /**
   * The common name and organizations of the verified client certificate, its SHA-256 digest in hex, and when it
   * expires.
   */
  readonly client: {
    readonly commonName: string
    readonly organizations: readonly string[]
    readonly digest?: string
    readonly expiresMs?: number
  } | null
  /** The common name of the client certificate, if the front proxy CA signed it. */
  readonly proxy?: string
  /** The URIs in the client certificate, if `podCaPem` signed it. */
  readonly podUris?: readonly string[]
  /** True if the client presented a certificate that has expired or that none of the listener's CAs signed. */
  readonly refusedCertificate?: boolean
  /** Set if the request's connection has not authenticated yet. See `awaitsProof`. */
  readonly isOfStranger?: true
  readonly remoteAddress: string
  readonly remotePort?: number
  readonly localAddress: string
  readonly localPort?: number
  /** Set if the body exceeded the size limit and was discarded. */
  readonly fault?: 'too large'
}

export const bufferedBytesMax = 1 << 20
