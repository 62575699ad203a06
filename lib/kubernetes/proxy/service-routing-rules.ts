// Pure functions that compute a Service's listeners and the endpoints of each, from the point of view of one node.

import type { Destination, Listener } from '../../io/sockets/index.js'
import { familyOf, joinHostPort } from '../../runtime/std/index.js'
import type { EndpointSlice, Service } from '../kinds/index.js'
import { headlessLabel, selectEndpoints } from './endpoint-selection.js'

export interface ProxyRule {
  readonly name: string // For example `TCP 127.9.0.10:80`.
  readonly service: string // The Service's namespace/name.
  /** The key for round-robin and session affinity, in the form namespace/name:port/protocol. */
  readonly servicePort: string
  readonly listener: ServiceListener
  readonly endpoints: readonly Destination[]
  /** The endpoints for connections from pods and nodes, unless they connect to another node's address. */
  readonly endpointsInside: readonly Destination[]
  readonly affinityMs: number // The session affinity timeout, or 0 if there is no affinity.
  /** The `loadBalancerSourceRanges`, which apply only at load balancer addresses. If absent, any client may connect. */
  readonly sources?: readonly string[]
  /** `endpoints` is empty only because of the traffic policy Local. */
  readonly hasOnlyRemote?: true
  /**
   * The node's own endpoints are all terminating. They still get connections, but the node fails a load balancer's
   * health check.
   */
  readonly isDraining?: true
}

export interface ServiceRules {
  readonly rules: readonly ProxyRule[]
  /** The revision of the latest change to the Service or its slices. It is lower on a node that has missed a change. */
  readonly revision: number
}

export interface ServiceListener extends Listener {
  /** Whether Kubernetes guarantees this exact port on the host, as it does for NodePorts and external IPs. */
  readonly promised: boolean
  /**
   * Set if the listener has no backend and connections must be refused explicitly. The operating system refuses them by
   * itself only on loopback addresses.
   */
  readonly isRefused?: true
  /**
   * The endpoints, if they are a small number of TCP ports of pods. The listener opens only once one of them is
   * listening.
   */
  readonly backends?: readonly Destination[]
}

export interface ProxyNodeView {
  readonly node: string
  readonly zone?: string | undefined
  /** The addresses on which NodePorts are served, which are the node's own and 127.0.0.1. */
  readonly nodeAddresses: readonly string[]
}

export const serviceNameLabel = 'kubernetes.io/service-name'
const otherProxyLabel = 'service.kubernetes.io/service-proxy-name'
const affinitySecondsDefault = 10_800
/**
 * Limits the endpoints that a listener lists as `backends`, because every node reports each change of them to the
 * fabric.
 */
const backendsMax = 16

export const ruleName = ({ transport, address, port }: Listener): string =>
  `${transport} ${joinHostPort(address, port)}`

/** Returns the reason why kube-proxy does not handle a Service, or undefined if it does. */
export function explainUnproxied({ metadata, spec }: Service): string | undefined {
  const labels = metadata.labels ?? {}
  if (spec.type === 'ExternalName') return `is of type ExternalName: its name stands for ${spec.externalName}`
  if (spec.clusterIP === 'None') return 'is headless: its name leads to its pods, and no kube-proxy is between'
  if (otherProxyLabel in labels)
    return `is left to the proxy ${labels[otherProxyLabel]} by its label ${otherProxyLabel}`
  if (headlessLabel in labels) return `has the label ${headlessLabel}: no kube-proxy serves it`
  return spec.clusterIP === '' ? 'has no address yet' : undefined
}

/** Returns the rules of one Service. There are none if it has no cluster IP or belongs to another proxy. */
export function rulesOf(service: Service, slices: readonly EndpointSlice[], view: ProxyNodeView): ProxyRule[] {
  const { spec, metadata } = service
  if (spec.clusterIP === undefined || explainUnproxied(service) !== undefined) return []
  const affinityMs =
    spec.sessionAffinity === 'ClientIP'
      ? (spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? affinitySecondsDefault) * 1000
      : 0
  const clusterIPs = spec.clusterIPs ?? [spec.clusterIP]
  const sources = spec.loadBalancerSourceRanges ?? []
  const families = clusterIPs.map(familyOf)
  const rules: ProxyRule[] = []
  for (const port of spec.ports ?? []) {
    if (port.protocol === 'SCTP') continue
    const byFamily = families.map(family => ({
      family,
      ...selectEndpoints(service, port, slices, family, view)
    }))
    const servicePort = `${metadata.namespace}/${metadata.name}:${port.name ?? ''}/${port.protocol ?? 'TCP'}`
    const add = (
      address: string,
      number: number,
      kind: 'cluster' | 'external',
      overrides: Partial<ProxyRule> = {},
      family = familyOf(address)
    ) => {
      const familyEndpoints = byFamily.find(entry => entry.family === family)
      // As in upstream, an address is ignored if the Service does not have its IP family.
      if (familyEndpoints === undefined) return
      const promised = kind === 'external'
      const [endpoints, endpointsInside] = promised
        ? [familyEndpoints.external, familyEndpoints.all]
        : [familyEndpoints.internal, familyEndpoints.internal]
      const transport = port.protocol === 'UDP' ? 'UDP' : 'TCP'
      const gated = transport === 'TCP' && backendsOf(endpoints, endpointsInside)
      const listener: ServiceListener = { address, port: number, transport, promised, ...gated }
      const service = `${metadata.namespace}/${metadata.name}`
      const remote = endpoints.length === 0 && familyEndpoints.all.length > 0 && { hasOnlyRemote: true as const }
      const draining = promised && familyEndpoints.isDraining && { isDraining: true as const }
      rules.push({
        name: ruleName(listener),
        service,
        servicePort,
        listener,
        endpoints,
        endpointsInside,
        affinityMs,
        ...remote,
        ...draining,
        ...overrides
      })
    }
    for (const address of clusterIPs) add(address, port.port, 'cluster')
    for (const address of spec.externalIPs ?? []) add(address, port.port, 'external')
    for (const { ip, ipMode } of service.status?.loadBalancer?.ingress ?? [])
      if (ip !== undefined && ipMode !== 'Proxy') add(ip, port.port, 'external', sources.length > 0 ? { sources } : {})
    const { nodePort = 0 } = port
    // A node's IPv6 address forwards to the same endpoints as its IPv4 address.
    if (nodePort > 0) for (const address of view.nodeAddresses) add(address, nodePort, 'external', {}, families[0])
  }
  return rules
}

function backendsOf(
  external: readonly Destination[],
  internal: readonly Destination[]
): Pick<ServiceListener, 'backends'> {
  const backends = external === internal ? internal : [...external, ...internal]
  return backends.length > 0 && internal.length <= backendsMax && !backends.some(({ allowsHost }) => allowsHost)
    ? { backends }
    : {}
}
