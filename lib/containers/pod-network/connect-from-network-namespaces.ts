// Defines an I/O port that opens connections from separate network namespaces. They are set up like those of real pods,
// so the kernel treats these connections like a pod's.

import type { SocketsProtocol } from '../../io/sockets/index.js'
import type { PortKind } from '../../runtime/actor/index.js'

export const clientSocketsPort: PortKind<ClientSocketsProtocol> = { name: 'client-sockets' }

/**
 * Call `attach` for an address before using it as a request's `from`. `fetch` supports only plain HTTP, and returns
 * only the status and the body.
 */
export interface ClientSocketsProtocol extends Pick<SocketsProtocol, 'dial' | 'fetch' | 'exchange'> {
  /**
   * Creates a network namespace with this address, unless it exists. The namespace is removed when the port's owner
   * exits. With `namespacePath`, the client enters the namespace of the pod that has the address.
   */
  attach(client: { readonly address: string; readonly namespacePath?: string }): void
}
