// Determines where a connection to a Service endpoint is allowed to go.

import type { Destination } from '../../io/sockets/index.js'

/**
 * Only an endpoint that does not refer to a pod may point to the host. A pod's address comes from its status, which was
 * not written by an administrator.
 */
export const endpointAt = (
  address: string,
  port: number,
  targetRef: { readonly kind?: string } | undefined
): Destination => (targetRef?.kind === 'Pod' ? { address, port } : { address, port, allowsHost: true })
