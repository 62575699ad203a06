// Listening: what ports that serve on real sockets have in common: where they listen, and what they show.

import type { SocketAddress } from './protocol.js'

export interface ListeningProtocol<O extends ServerOptions> {
  /** An address that begins with a slash is the path of a Unix socket, without a port. Refused with `EADDRINUSE`, `EACCES`, `EADDRNOTAVAIL` or `invalid`. `port` 0: any free one. */
  listen(options: O): { readonly port: number }
  closeListener(listener: SocketAddress): void
}

export interface ServerOptions extends SocketAddress {
  readonly tls?: {
    readonly certPem: string
    readonly keyPem: string
    /** One that is shown instead to whoever asks for a name that it is for. */
    readonly other?: { readonly certPem: string; readonly keyPem: string } | undefined
    /** Who signs the certificates of clients. The port says whether a client must have one. */
    readonly clientCaPem?: string
    /** Who signs those of proxies that say whom they speak for, where that is asked. It may be the same. */
    readonly proxyCaPem?: string
    /** Instead of both, for HTTP: who signs the certificates of pods, which name a URI (network/signature-chain.ts). */
    readonly podCaPem?: string
  }
}
