// Endpoint: where a connection to an endpoint of a Service may go.

import type { Destination } from '../../io/sockets/index.js'

/** Only an endpoint that is no pod's may lead to the host: a pod's has the address of its status, which no administrator has written. */
export const endpointAt = (address: string, port: number, targetRef: { readonly kind?: string } | undefined): Destination =>
  targetRef?.kind === 'Pod' ? { address, port } : { address, port, allowsHost: true }
