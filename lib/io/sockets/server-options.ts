// Defines the listen messages and TLS options that the HTTP and gRPC servers share.

import type { SocketAddress } from './protocol.js'

export interface ListeningProtocol<O extends ServerOptions> {
  /**
   * Starts listening. Port 0 means any free port. An address that starts with a slash is the path of a Unix socket, and
   * needs no port. Rejects with `EADDRINUSE`, `EACCES`, `EADDRNOTAVAIL` or `invalid`.
   */
  listen(options: O): { readonly port: number }
  closeListener(listener: SocketAddress): void
}

export interface ServerOptions extends SocketAddress {
  readonly tls?: {
    readonly certPem: string
    readonly keyPem: string
    /** A second certificate, for clients that request one of its names through SNI. */
    readonly other?: { readonly certPem: string; readonly keyPem: string } | undefined
    /**
     * The CAs for client certificates. If this is set, a gRPC server requires a certificate, and an HTTP server only
     * requests one.
     */
    readonly clientCaPem?: string
    /** The CAs for front proxies, which make requests on behalf of users. They may be the same as `clientCaPem`. */
    readonly proxyCaPem?: string
    /**
     * The CAs for pod certificates, which contain a URI (see `verify-certificate-chain.ts`). This is for HTTP only, and
     * replaces the two options above.
     */
    readonly podCaPem?: string
  }
}
