// Cluster DNS: the Service `kube-dns`, behind which each node with stand-ins answers names. A node asks its own server.
//
// On one machine the traffic policy says so. On several, hints do: a real node has no server, and asks any that is ready. Each kabuki writes a slice
// of its own.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { familyOf } from '../../../runtime/std/index.js'
import { type EndpointSlice, endpointSliceKind, type Node, nodeKind } from '../../kinds/index.js'
import { clusterDnsIndex } from '../../names/index.js'
import { membersMax } from '../../network/index.js'
import { addressAt, parseCidr } from '../admission/services/cidr.js'
import type { NameServer } from '../context/context.js'
import type { Send } from '../context/loopback.js'
import { cachedEntry } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { ensure } from './ensure.js'

const dnsPort = 53
const namespace = 'kube-system'
const applied = '?fieldManager=kube-apiserver&force=true'
const lookEveryMs = 2_000
const ports = [
  { name: 'dns', port: dnsPort, protocol: 'UDP' },
  { name: 'dns-tcp', port: dnsPort, protocol: 'TCP' }
]

const sliceName = (member: number): string => (member === 0 ? 'kube-dns' : `kube-dns-m${member}`)

/** `member`: the number of this kabuki, if the cluster spans machines. */
export function* ensureClusterDns(send: Send, serviceCidr: string, nameServers: readonly NameServer[], member?: number): Flow<void> {
  const clusterIP = addressAt(parseCidr(serviceCidr), clusterDnsIndex)
  const services = `/api/v1/namespaces/${namespace}/services`
  const service = { apiVersion: 'v1', kind: 'Service' }
  yield* ensure(send, 'POST', services, {
    ...service,
    metadata: {
      name: 'kube-dns',
      labels: { 'k8s-app': 'kube-dns', 'kubernetes.io/cluster-service': 'true', 'kubernetes.io/name': 'CoreDNS' }
    },
    spec: {
      type: 'ClusterIP',
      clusterIP,
      clusterIPs: [clusterIP],
      internalTrafficPolicy: member === undefined ? 'Local' : 'Cluster',
      ports: ports.map(port => ({ ...port, targetPort: dnsPort })),
      sessionAffinity: 'None'
    }
  })
  // Its data may have begun on one machine.
  const everywhere = { ...service, metadata: { name: 'kube-dns' }, spec: { internalTrafficPolicy: 'Cluster' } }
  if (member !== undefined) yield* ensure(send, 'PATCH', `${services}/kube-dns${applied}`, everywhere)
  const endpoints = nameServers.map(({ node, address }) => ({
    addresses: [address],
    nodeName: node,
    conditions: { ready: true },
    ...(member !== undefined && { hints: { forNodes: [{ name: node }] } })
  }))
  yield* ensure(send, 'PATCH', slicePath(member ?? 0), sliceOf(member ?? 0, familyOf(serviceCidr), endpoints))
}

/** A server is ready while its node is. Every API server sees to that for all kabukis: one that is gone cannot say so. */
export function* followNameServers(reader: CacheReader, send: Send): Flow<void> {
  const isReady = (name = ''): boolean => {
    const node = cachedEntry(reader, nodeKind, name)?.object() as Node | undefined
    return node?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true
  }
  for (;;) {
    yield* sleep('real', lookEveryMs)
    for (let member = 0; member < membersMax; member++) {
      const slice = cachedEntry(reader, endpointSliceKind, sliceName(member), namespace)?.object() as EndpointSlice | undefined
      const before = slice?.endpoints ?? []
      if (slice === undefined || before.every(({ nodeName, conditions }) => conditions?.ready === isReady(nodeName))) continue
      const endpoints = before.map(endpoint => ({ ...endpoint, conditions: { ready: isReady(endpoint.nodeName) } }))
      yield* send('PATCH', slicePath(member), sliceOf(member, slice.addressType, endpoints, slice.metadata.resourceVersion))
    }
  }
}

const slicePath = (member: number): string =>
  `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices/${sliceName(member)}${applied}`

const sliceOf = (member: number, addressType: string, endpoints: readonly object[], resourceVersion?: string): object => ({
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: { name: sliceName(member), labels: { 'kubernetes.io/service-name': 'kube-dns' }, ...(resourceVersion && { resourceVersion }) },
  addressType,
  endpoints,
  ports
})
