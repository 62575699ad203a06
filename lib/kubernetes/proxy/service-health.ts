// Service health: what a node tells load balancers at the `healthCheckNodePort` of a service with externalTrafficPolicy Local: whether it has
// endpoints of it, so that they send it what it can serve.

import type { SocketsHearer } from '../../io/sockets/index.js'
import type { EndpointSlice, Service } from '../kinds/index.js'
import { httpAnswer } from './answered-ports.js'

/** As upstream: only load balancers ask, and only where it matters which node they choose. */
export const healthPortOf = ({ spec }: Service): number | undefined =>
  spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local' ? spec.healthCheckNodePort || undefined : undefined

/** Kube-proxy's answer: 200 if the node has ready endpoints, otherwise 503. */
export function healthAnswer(service: string, slices: readonly EndpointSlice[], node: string): ReturnType<SocketsHearer['heard']> {
  const own = slices.flatMap(({ endpoints = [] }) => endpoints.filter(one => one.nodeName === node && one.conditions?.ready !== false))
  const localEndpoints = new Set(own.map(({ addresses }) => addresses[0])).size
  const [namespace, name] = service.split('/')
  const body = JSON.stringify({ service: { namespace, name }, localEndpoints, serviceProxyHealthy: true }, undefined, '\t')
  const headers = { 'Content-Type': 'application/json', 'X-Load-Balancing-Endpoint-Weight': localEndpoints }
  return httpAnswer(localEndpoints > 0 ? '200 OK' : '503 Service Unavailable', headers, body)
}
