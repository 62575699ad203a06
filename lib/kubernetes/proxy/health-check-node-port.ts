// Serves the `healthCheckNodePort` of a Service with externalTrafficPolicy Local. It reports whether the node has
// endpoints of the Service, so that load balancers send traffic only to nodes that can serve it.

import type { SocketDataHandler } from '../../io/sockets/index.js'
import type { EndpointSlice, Service } from '../kinds/index.js'
import { rawHttpResponse } from './health-port-listeners.js'

/**
 * As in upstream, only LoadBalancer Services with the policy Local have a health check port, because only there does
 * the choice of node matter.
 */
export const healthPortOf = ({ spec }: Service): number | undefined =>
  spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local'
    ? spec.healthCheckNodePort || undefined
    : undefined

/** Builds kube-proxy's response, which is 200 if the node has ready endpoints and 503 otherwise. */
export function serviceHealthResponse(
  service: string,
  slices: readonly EndpointSlice[],
  node: string
): ReturnType<SocketDataHandler['heard']> {
  const local = slices.flatMap(({ endpoints = [] }) =>
    endpoints.filter(endpoint => endpoint.nodeName === node && endpoint.conditions?.ready !== false)
  )
  const localEndpoints = new Set(local.map(({ addresses }) => addresses[0])).size
  const [namespace, name] = service.split('/')
  const body = JSON.stringify(
    { service: { namespace, name }, localEndpoints, serviceProxyHealthy: true },
    undefined,
    '\t'
  )
  const headers = { 'Content-Type': 'application/json', 'X-Load-Balancing-Endpoint-Weight': localEndpoints }
  return rawHttpResponse(localEndpoints > 0 ? '200 OK' : '503 Service Unavailable', headers, body)
}
