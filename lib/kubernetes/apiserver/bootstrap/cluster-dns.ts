// Creates the Service `kube-dns` and the role of the DNS server, and maintains the Service's endpoints as planned by
// `cluster-dns-plan.ts`. The API server does this, so that it also works with upstream's controller manager.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  type EndpointSlice,
  type Endpoints,
  endpointSliceKind,
  endpointsKind,
  type Kind,
  rbacGroup,
  type Service,
  serviceKind
} from '../../kinds/index.js'
import { clusterDnsIndex, dnsUser } from '../../names/index.js'
import { rule } from '../../roles/index.js'
import { addressAt, parseCidr } from '../admission/services/cidr.js'
import { isAddressTaken } from '../admission/services/look-up-ranges-and-ips.js'
import type { NameServer } from '../context/actor-protocol.js'
import type { LoopbackClient } from '../context/loopback.js'
import { cachedEntry, entriesOf, memoizePerEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { type DnsObjects, dnsPorts, dnsServicesPath, planClusterDns, planDnsReadiness } from './cluster-dns-plan.js'
import { writeWithRetry } from './write-with-retry.js'

const namespace = 'kube-system'
const name = 'kube-dns'
const pauseMsMin = 100
const pauseMsMax = 10_000
const objectOf = memoizePerEntry(entry => entry.object())

export function* ensureClusterDns(send: LoopbackClient, serviceCidr: string): Flow<void> {
  const clusterIP = addressAt(parseCidr(serviceCidr), clusterDnsIndex)
  yield* writeWithRetry(send, 'POST', dnsServicesPath, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: {
      name,
      labels: { 'k8s-app': name, 'kubernetes.io/cluster-service': 'true', 'kubernetes.io/name': 'CoreDNS' }
    },
    spec: { clusterIP, clusterIPs: [clusterIP], ports: dnsPorts }
  })
  const head = { apiVersion: `${rbacGroup}/v1`, metadata: { name: dnsUser } }
  const rules = [rule('list watch', 'core', 'services'), rule('list watch', 'discovery.k8s.io', 'endpointslices')]
  yield* writeWithRetry(send, 'POST', `/apis/${head.apiVersion}/clusterroles`, { ...head, kind: 'ClusterRole', rules })
  yield* writeWithRetry(send, 'POST', `/apis/${head.apiVersion}/clusterrolebindings`, {
    ...head,
    kind: 'ClusterRoleBinding',
    roleRef: { apiGroup: rbacGroup, kind: 'ClusterRole', name: dnsUser },
    subjects: [{ apiGroup: rbacGroup, kind: 'User', name: dnsUser }]
  })
}

/**
 * Recreates the Service if the Service range has changed. Kubelets then expect DNS at another address, and a cluster IP
 * is immutable.
 */
export function* moveClusterDns(reader: CacheReader, send: LoopbackClient, serviceCidr: string): Flow<void> {
  const { service } = dnsObjects(reader)
  const clusterIP = addressAt(parseCidr(serviceCidr), clusterDnsIndex)
  if (service === undefined || service.spec.clusterIP === clusterIP || isAddressTaken(reader, clusterIP)) return
  const { uid, resourceVersion: _, ...metadata } = service.metadata
  yield* send('DELETE', `${dnsServicesPath}/${name}`, { preconditions: { uid } })
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  yield* writeWithRetry(send, 'POST', dnsServicesPath, {
    ...service,
    metadata,
    spec: { ...service.spec, clusterIP, clusterIPs: [clusterIP] }
  })
}

/** Returns after the first round of writes, and continues in the background. */
export function* maintainDnsEndpoints(reader: CacheReader, send: LoopbackClient, server: NameServer): Flow<void> {
  const { ctx, cache } = reader
  const plan = () => planClusterDns(dnsObjects(reader), server)
  let isBusy = false
  const reconcile = function* (): Flow<void> {
    for (let pauseMs = pauseMsMin; plan().length > 0; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
      yield* sleep('monotonic', pauseMs)
      for (const write of plan()) yield* send(...write)
      yield* ask(ctx.self, freshTimeoutMs, 'fresh')
    }
    isBusy = false
  }
  const onChange = (): void => {
    if (isBusy || plan().length === 0) return
    isBusy = true
    ctx.run(reconcile())
  }
  for (const write of plan()) yield* send(...write)
  for (const kind of [serviceKind, endpointSliceKind]) cache.subscribe(kind as unknown as Kind, onChange)
  onChange()
}

export function* updateDnsReadiness(
  reader: CacheReader,
  send: LoopbackClient,
  liveAddresses: readonly string[]
): Flow<void> {
  for (const write of planDnsReadiness(dnsObjects(reader).slices, liveAddresses)) yield* send(...write)
}

function dnsObjects(reader: CacheReader): DnsObjects {
  const [service, endpoints] = [
    cachedEntry(reader, serviceKind, name, namespace),
    cachedEntry(reader, endpointsKind, name, namespace)
  ]
  const slices = entriesOf(reader, endpointSliceKind, namespace).map(objectOf) as EndpointSlice[]
  return {
    service: service && (objectOf(service) as Service),
    endpoints: endpoints && (objectOf(endpoints) as Endpoints),
    slices: slices.filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === name)
  }
}
