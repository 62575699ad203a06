// Serves a kube-proxy's health and metrics on upstream's ports and paths (pkg/proxy/healthcheck/proxy_health.go,
// cmd/kube-proxy/app/server.go). Load balancers use the `healthz` port to decide whether the node should get
// connections. Users and Prometheus read the `metrics` port.

import type { SocketDataHandler } from '../../io/sockets/index.js'
import { formatFamilies, type MetricFamily, prometheusContentType } from '../../runtime/std/index.js'
import type { Node } from '../kinds/index.js'
import { formatMicroTime } from '../object/index.js'
import type { ProxyMode } from './balancer.js'
import { rawHttpResponse } from './health-port-listeners.js'

export const statusPorts = { healthz: 10_256, metrics: 10_249 } as const

export interface ProxyStatus {
  readonly mode: ProxyMode
  readonly nowMs: number // The time in milliseconds since the Unix epoch.
  /** Whether the node should get external connections. It is evaluated only for `/healthz`. */
  readonly isEligible: boolean
  readonly changes: { readonly services: number; readonly endpoints: number }
}

const plainTextHeaders = { 'Content-Type': 'text/plain; charset=utf-8' }

/** A node is not eligible while it is being deleted, or after the cluster autoscaler has tainted it for removal. */
export const isEligible = ({ metadata, spec }: Node): boolean =>
  metadata.deletionTimestamp === undefined &&
  !(spec?.taints ?? []).some(({ key }) => key === 'ToBeDeletedByClusterAutoscaler')

/** Returns the path of an HTTP GET or HEAD request, or undefined if the bytes are not such a request. */
export const pathOf = (bytes: Uint8Array): string | undefined =>
  /^(?:GET|HEAD) (\/[^ ?]*)\S* HTTP\/1/.exec(new TextDecoder().decode(bytes.subarray(0, 2_048)))?.[1]

export function proxyStatusResponse(
  port: keyof typeof statusPorts,
  path: string | undefined,
  status: ProxyStatus
): ReturnType<SocketDataHandler['heard']> {
  const handler = path === undefined ? undefined : handlers[port][path]
  return handler === undefined
    ? rawHttpResponse('404 Not Found', plainTextHeaders, '404 page not found\n')
    : handler(status)
}

type StatusHandler = (status: ProxyStatus) => ReturnType<SocketDataHandler['heard']>

const handlers: Readonly<Record<keyof typeof statusPorts, Readonly<Record<string, StatusHandler>>>> = {
  healthz: {
    '/healthz': status =>
      health(status.isEligible, { ...times(status), nodeEligible: status.isEligible, healthy: true }),
    '/livez': status => health(true, { ...times(status), healthy: true })
  },
  metrics: {
    '/healthz': () => rawHttpResponse('200 OK', plainTextHeaders, 'ok'),
    '/proxyMode': ({ mode }) => rawHttpResponse('200 OK', plainTextHeaders, mode.replace(/-.*/, '')),
    '/metrics': status =>
      rawHttpResponse('200 OK', { 'Content-Type': prometheusContentType }, formatFamilies(proxyMetrics(status.changes)))
  }
}

const health = (isHealthy: boolean, body: object): ReturnType<StatusHandler> =>
  rawHttpResponse(
    isHealthy ? '200 OK' : '503 Service Unavailable',
    { 'Content-Type': 'application/json' },
    JSON.stringify(body)
  )

/** Like a healthy upstream proxy with no pending changes, we report the current time as the last update. */
const times = ({ nowMs }: ProxyStatus): object => ({
  lastUpdated: formatMicroTime(nowMs),
  currentTime: formatMicroTime(nowMs)
})

export function proxyMetrics({ services, endpoints }: ProxyStatus['changes']): MetricFamily[] {
  const family = (type: MetricFamily['type'], name: string, help: string, value: number): MetricFamily => ({
    name: `kubeproxy_sync_proxy_rules_${name}`,
    type,
    help,
    samples: [{ labels: {}, value }]
  })
  return [
    family('counter', 'service_changes_total', 'Changes of services that the proxy has seen.', services),
    family('counter', 'endpoint_changes_total', 'Changes of endpoints that the proxy has seen.', endpoints),
    family('gauge', 'service_changes_pending', 'Changes of services that have no effect yet.', 0),
    family('gauge', 'endpoint_changes_pending', 'Changes of endpoints that have no effect yet.', 0)
  ]
}
