// http: a port that serves HTTP/1.1 and HTTP/2 on a real socket, and hands whole requests to its owner.
//
// TLS, framing, body limits and back-pressure are the port's; what to answer is the owner's. Bodies are bytes.
// The port keeps at most `bufferedBytesMax` a stream; a stream over it is told as stalled, once, and may be aborted.

import type { PortKind } from '../../runtime/actor/index.js'
import type { HeaderFields, ListeningProtocol, SentHeaders, ServerOptions, SocketAddress } from '../sockets/index.js'
import type { HttpStreamsProtocol } from './streams.js'

export const httpPort: PortKind<HttpProtocol> = { name: 'http' }

/** What the owner asks of the port. A request is named by the `id` it came with. */
export interface HttpProtocol extends HttpStreamsProtocol, ListeningProtocol<HttpListenOptions> {
  /** From its next connection on, a listener over TLS shows that certificate. */
  identify(listener: SocketAddress & { readonly certPem: string; readonly keyPem: string }): void
  /** The whole answer. Asked, it is answered once the client has taken it, or is gone. */
  respond(response: HttpResponse): void
  /** The head of an answer whose body follows by `write` and `end`. */
  begin(response: Omit<HttpResponse, 'body'>): void
  /**
   * The same bytes to every stream: one call, whatever their number. Told, a stream over `bufferedBytesMax` is stalled.
   * Asked, it is answered once every stream has taken the bytes: how one writes much without stalling anybody.
   */
  write(fanout: { readonly ids: readonly number[]; readonly bytes: Uint8Array }): void
  end(streams: { readonly ids: readonly number[] }): void
  abort(streams: { readonly ids: readonly number[] }): void
  /** The client of that request has proved who he is: its connection is no longer a stranger's. */
  authenticated(request: { readonly id: number }): void
  /** Resets the TCP connection on which that request came, with all other requests on it. */
  resetConnection(request: { readonly id: number }): void
  /** Leaves the connection on which that request came open, but sends nothing more on it and ignores what arrives, even pings. */
  dropConnection(request: { readonly id: number }): void
}

/** With `clientCaPem`, client certificates are asked for, and accepted if one of these signed them. */
export interface HttpListenOptions extends ServerOptions {
  readonly bodyBytesMax: number
  /** A request without a body may ask to go on in another protocol: its owner answers it, or takes its streams. Default: such a wish is overheard. */
  readonly upgrades?: true
  /** Connections from other machines have tight limits (node/strangers.ts) until a client certificate is accepted, or the owner sends `authenticated`. */
  readonly awaitsProof?: true
}

export interface HttpResponse {
  readonly id: number
  readonly status: number
  readonly headers: SentHeaders
  /** The port compresses the body, and says so in the head. */
  readonly encoding?: 'gzip'
  /** Several pieces stand one after the other. */
  readonly body: Uint8Array | readonly Uint8Array[]
}

/** What the owner must accept. All of it comes as tells. */
export interface HttpOwner {
  httpRequest(request: HttpRequest): void
  /** The client went away before it was answered whole (by `respond` or `end`). Nothing more will be sent to it. */
  httpClosed(stream: { readonly id: number }): void
  /** The stream's client does not read: `bufferedBytes` wait for it. */
  httpStalled(stream: { readonly id: number; readonly bufferedBytes: number }): void
}

export interface HttpRequest extends HeaderFields {
  readonly id: number
  readonly method: string
  readonly path: string // With its query, as sent.
  readonly body: Uint8Array
  /** The subject of a verified client certificate: common name and organizations; and the SHA-256 of the certificate, in hex. */
  readonly client: { readonly commonName: string; readonly organizations: readonly string[]; readonly digest?: string } | null
  /** The common name of a certificate that is a proxy's. */
  readonly proxy?: string
  /** The URIs of a certificate that `podCaPem` vouches for. */
  readonly podUris?: readonly string[]
  /** It showed a certificate that none of the listener's authorities signed, or whose time is over. */
  readonly refusedCertificate?: boolean
  /** Nobody has authenticated on its connection yet (`awaitsProof`). */
  readonly isOfStranger?: true
  readonly remoteAddress: string
  readonly remotePort?: number
  readonly localAddress: string
  readonly localPort?: number
  /** `too large`: the body was over the limit and was not kept. */
  readonly fault?: 'too large'
}

export const bufferedBytesMax = 1 << 20
