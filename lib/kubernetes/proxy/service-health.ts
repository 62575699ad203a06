// Serves the `healthCheckNodePort` of a Service with externalTrafficPolicy Local. It reports whether the node has
// endpoints of the Service, so that load balancers send traffic only to nodes that can serve it.

import type { SocketsHearer } from '../../io/sockets/index.js'
import type { EndpointSlice, Service } from '../kinds/index.js'
import { httpAnswer } from './answered-ports.js'

/**
 * As in upstream, only LoadBalancer Services with the policy Local have a health check port, because only there does
 * the choice of node matter.
 */
export const healthPortOf = ({ spec }: Service): number | undefined =>
  spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local' ? spec.healthCheckNodePort || undefined : undefined

/** Builds kube-proxy's response, which is 200 if the node has ready endpoints and 503 otherwise. */
export function healthAnswer(service: string, slices: readonly EndpointSlice[], node: string): ReturnType<SocketsHearer['heard']> {
  const own = slices.flatMap(({ endpoints = [] }) => endpoints.filter(one => one.nodeName === node && one.conditions?.ready !== false))
  const localEndpoints = new Set(own.map(({ addresses }) => addresses[0])).size
  const [namespace, name] = service.split('/')
  const body = JSON.stringify({ service: { namespace, name }, localEndpoints, serviceProxyHealthy: true }, undefined, '\t')
  const headers = { 'Content-Type': 'application/json', 'X-Load-Balancing-Endpoint-Weight': localEndpoints }
  return httpAnswer(localEndpoints > 0 ? '200 OK' : '503 Service Unavailable', headers, body)
}
