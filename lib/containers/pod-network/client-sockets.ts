// client-sockets: a port that connects from network namespaces that are wired like real pods, so the kernel treats their packets alike.

import type { SocketsProtocol } from '../../io/sockets/index.js'
import type { PortKind } from '../../runtime/actor/index.js'

export const clientSocketsPort: PortKind<ClientSocketsProtocol> = { name: 'client-sockets' }

/** The `from` of each request must be attached. `fetch` supports only plain HTTP, and returns only the status and the body. */
export interface ClientSocketsProtocol extends Pick<SocketsProtocol, 'dial' | 'fetch' | 'exchange'> {
  /** Creates a namespace with this address, unless there is one. It ends with its owner. */
  attach(client: { readonly address: string }): void
}
