// Plans the writes that keep the built-in DNS server behind the Service `kube-dns`, unless a user has replaced it. The
// functions are pure.
//
// The server counts as replaced while the Service has a selector or a user-written EndpointSlice. Each kabuki process
// has its own slice. Endpoints that a user wrote are never changed, even in a built-in slice.

import { nameServerPort } from '../../../io/dns/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import type { EndpointSlice, Endpoints, Service } from '../../kinds/index.js'
import { dnsReplacedAnnotation, dnsSliceManager } from '../../names/index.js'
import type { ApiObject } from '../../object/index.js'
import type { NameServer } from '../context/actor-protocol.js'
import type { LoopbackClient } from '../context/loopback.js'

export interface DnsObjects {
  readonly service: Service | undefined
  readonly endpoints: Endpoints | undefined
  readonly slices: readonly EndpointSlice[]
}

export type DnsWrite = Parameters<LoopbackClient>

const manager = 'kube-apiserver'
const managedByLabel = 'endpointslice.kubernetes.io/managed-by'
const machineAnnotation = 'kabuki.dev/advertise-address'
const core = '/api/v1/namespaces/kube-system'
const slicesPath = '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices'
export const dnsServicesPath = `${core}/services`
export const dnsPorts = [
  { name: 'dns', port: nameServerPort, protocol: 'UDP' },
  { name: 'dns-tcp', port: nameServerPort, protocol: 'TCP' }
] as const

const isSetByUser = ({ metadata }: ApiObject, field: string): boolean =>
  metadata.managedFields?.some(
    entry => entry.manager !== manager && JSON.stringify(entry.fieldsV1 ?? {}).includes(`"f:${field}"`)
  ) === true

const isBuiltIn = (slice: EndpointSlice): boolean =>
  /^kube-dns(-m\d)?$/.test(slice.metadata.name ?? '') && !isSetByUser(slice, 'endpoints')

/** The object's resourceVersion makes the write fail if the plan is outdated. */
const update = <T extends ApiObject>(path: string, object: T): DnsWrite => [
  'PUT',
  `${path}/${object.metadata.name}?fieldManager=${manager}`,
  object
]

export function planClusterDns({ service, endpoints, slices }: DnsObjects, server: NameServer): DnsWrite[] {
  if (service === undefined) return []
  const hasSelector = Object.keys(service.spec.selector ?? {}).length > 0
  // Controllers leave their objects behind when a selector is removed, and lookups would keep going to those pods.
  const stale = slices.filter(
    ({ metadata }) => !hasSelector && metadata.labels?.[managedByLabel] === 'endpointslice-controller.k8s.io'
  )
  const hasStaleEndpoints =
    stale.length > 0 && endpoints?.metadata.labels?.['endpoints.kubernetes.io/managed-by'] === 'endpoint-controller'
  const isReplaced = hasSelector || slices.some(slice => !isBuiltIn(slice) && !stale.includes(slice))
  const serving = slices.filter(slice => isBuiltIn(slice) && (slice.endpoints ?? []).length > 0)
  return [
    ...serviceWrites(service, isReplaced),
    ...(isReplaced
      ? serving.map(slice => update(slicesPath, { ...slice, endpoints: [] }))
      : ownSliceWrites(slices, server)),
    ...(hasStaleEndpoints ? [['DELETE', `${core}/endpoints/kube-dns`] satisfies DnsWrite] : []),
    ...stale.map(({ metadata }): DnsWrite => ['DELETE', `${slicesPath}/${metadata.name}`])
  ]
}

function serviceWrites(service: Service, isReplaced: boolean): DnsWrite[] {
  const { [dnsReplacedAnnotation]: mark, ...others } = service.metadata.annotations ?? {}
  // Earlier releases had a server on every node, and set this policy.
  const isOutdated = service.spec.internalTrafficPolicy === 'Local' && !isSetByUser(service, 'internalTrafficPolicy')
  if (!isOutdated && isReplaced === (mark !== undefined)) return []
  const metadata = {
    ...service.metadata,
    annotations: { ...others, ...(isReplaced && { [dnsReplacedAnnotation]: 'true' }) }
  }
  return [
    update(dnsServicesPath, {
      ...service,
      metadata,
      spec: { ...service.spec, ...(isOutdated && { internalTrafficPolicy: 'Cluster' }) }
    })
  ]
}

function ownSliceWrites(slices: readonly EndpointSlice[], { address, member, advertised }: NameServer): DnsWrite[] {
  const name = member === 0 ? 'kube-dns' : `kube-dns-m${member}`
  const old = slices.find(({ metadata }) => metadata.name === name)
  if (old?.endpoints?.[0]?.addresses[0] === address && old.metadata.annotations?.[machineAnnotation] === advertised)
    return []
  const labels = { 'kubernetes.io/service-name': 'kube-dns', [managedByLabel]: dnsSliceManager }
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: {
      ...old?.metadata,
      name,
      labels,
      annotations: advertised === undefined ? {} : { [machineAnnotation]: advertised }
    },
    addressType: familyOf(address),
    endpoints: [{ addresses: [address], conditions: { ready: true } }],
    ports: dnsPorts
  }
  return [old === undefined ? ['POST', `${slicesPath}?fieldManager=${manager}`, slice] : update(slicesPath, slice)]
}

/**
 * A process that has died cannot mark its DNS server as not ready, so the others do. `liveAddresses` holds the
 * advertised addresses of the API servers that have a lease.
 */
export const planDnsReadiness = (slices: readonly EndpointSlice[], liveAddresses: readonly string[]): DnsWrite[] =>
  slices.filter(isBuiltIn).flatMap(slice => {
    const machine = slice.metadata.annotations?.[machineAnnotation]
    if (machine === undefined) return []
    const ready = liveAddresses.includes(machine)
    const endpoints = slice.endpoints ?? []
    if (endpoints.every(({ conditions }) => conditions?.ready === ready)) return []
    return [
      update(slicesPath, { ...slice, endpoints: endpoints.map(endpoint => ({ ...endpoint, conditions: { ready } })) })
    ]
  })
