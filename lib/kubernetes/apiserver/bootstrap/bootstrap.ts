// Creates a cluster's initial objects: upstream's system namespaces and priority classes, a storage class, and the
// Service through which pods reach the API. The first apiserver to start creates them, and the others find that they
// exist.

import type { Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { type ServiceCIDR, serviceCIDRKind, systemPriorityClasses } from '../../kinds/index.js'
import { defaultServiceCidrName, serviceRangeFinalizer, serviceRangeReady } from '../../names/index.js'
import { formatTime } from '../../object/index.js'
import { addressAt, parseCidr } from '../admission/services/cidr.js'
import { optionalPolicy } from '../authorization/rbac/default-policy.js'
import type { NameServer } from '../context/actor-protocol.js'
import type { LoopbackClient } from '../context/loopback.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import type { Storage } from '../storage/storage-dependencies.js'
import type { ClientTrust } from './authentication-info.js'
import { ensureClusterDns } from './cluster-dns.js'
import { kubernetesEndpoints } from './kubernetes-endpoints.js'
import { ensureStorageClasses, type StorageClassOptions } from './storage-classes.js'
import { writeWithRetry } from './write-with-retry.js'

export interface BootstrapContext extends Storage {
  readonly serviceCidrs: readonly string[]
  readonly trust: ClientTrust
  /**
   * True for a standalone server. It creates objects as kube-apiserver would, without the changes that controllers
   * make.
   */
  readonly isPlain: boolean
  /** True if other servers may use the same store. Leases then decide which of them the Service `kubernetes` lists. */
  readonly hasLease: boolean
}

export const systemNamespaces = ['default', 'kube-node-lease', 'kube-public', 'kube-system']

/** The properties of the cluster that the initial objects depend on. */
export interface BootstrapEnvironment {
  readonly nowMs: number // The time on the cluster's clock.
  /** The address at which this server is reached. */
  readonly endpoint: { readonly address: string; readonly port: number }
  /** The address that the server advertises to the cluster. It defaults to that of `endpoint`. */
  readonly advertised?: string | undefined
  /** The index of this kabuki process. If it is set, other machines reach the server at `advertised`. */
  readonly member?: number | undefined
  /** The CA of the server's certificate. Without it, the cluster-info ConfigMap is not published. */
  readonly rootCaPem?: string | undefined
  readonly nameServer?: NameServer | undefined
  /** Without nodes, no storage class is created, because no claim could ever get a volume. */
  readonly hasNodes: boolean
  readonly storageClasses?: StorageClassOptions | undefined
  /** A RuntimeClass of the same name is created for each of these handlers. */
  readonly runtimeClasses?: readonly string[] | undefined
  /** The entries of `--controllers`. */
  readonly controllers?: readonly string[] | undefined
}

export function* bootstrap(
  context: BootstrapContext,
  send: LoopbackClient,
  environment: BootstrapEnvironment
): Flow<void> {
  const { serviceCidrs, isPlain, hasLease } = context
  const [serviceCidr = ''] = serviceCidrs
  const { nowMs, endpoint, advertised = endpoint.address, rootCaPem, nameServer, hasNodes, member } = environment
  for (const name of systemNamespaces)
    yield* writeWithRetry(send, 'POST', '/api/v1/namespaces', {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name }
    })
  for (const priority of systemPriorityClasses) {
    const object = { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass', ...priority }
    yield* writeWithRetry(send, 'POST', '/apis/scheduling.k8s.io/v1/priorityclasses', object)
  }
  if (hasNodes) yield* ensureStorageClasses(send, environment.storageClasses)
  for (const handler of environment.runtimeClasses ?? []) {
    const object = { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: handler }, handler }
    yield* writeWithRetry(send, 'POST', '/apis/node.k8s.io/v1/runtimeclasses', object)
  }
  for (const object of optionalPolicy(context.gates, environment.controllers ?? []))
    yield* writeWithRetry(send, 'POST', `/apis/${object.apiVersion}/${object.kind.toLowerCase()}s`, object)
  yield* writeWithRetry(send, 'POST', serviceCidrsPath, defaultServiceCidr(serviceCidrs, nowMs, isPlain))
  const range = cachedEntry(context, serviceCIDRKind, defaultServiceCidrName)?.object() as ServiceCIDR | undefined
  if (range?.status?.conditions === undefined) yield* markRangeReady(context, send, nowMs)
  const labels = { component: 'apiserver', provider: 'kubernetes' }
  const clusterIP = addressAt(parseCidr(serviceCidr), 1)
  yield* writeWithRetry(send, 'POST', '/api/v1/namespaces/default/services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'kubernetes', labels },
    spec: {
      type: 'ClusterIP',
      clusterIP,
      clusterIPs: [clusterIP],
      ports: [{ name: 'https', port: 443, protocol: 'TCP', targetPort: endpoint.port }],
      sessionAffinity: 'None'
    }
  })
  // Use apply, because the address may have changed since the last start.
  if (!hasLease)
    for (const { path, object } of kubernetesEndpoints([advertised], endpoint.port))
      yield* writeWithRetry(send, 'PATCH', path, object)
  if (nameServer !== undefined) yield* ensureClusterDns(send, serviceCidr)
  // If several kabuki processes form one cluster, only the first publishes its address in cluster-info.
  if (rootCaPem === undefined || (member === undefined ? !hasNodes : member > 0)) return
  if (member === undefined)
    return yield* writeWithRetry(send, 'PATCH', `${clusterInfoPath}&force=true`, clusterInfo(endpoint, rootCaPem))
  // Do not force the apply, because an administrator may have entered a load balancer's address.
  yield* writeWithRetry(send, 'PATCH', clusterInfoPath, clusterInfo({ ...endpoint, address: advertised }, rootCaPem))
}

const clusterInfoPath = '/api/v1/namespaces/kube-public/configmaps/cluster-info?fieldManager=kube-apiserver'

/**
 * Builds the cluster-info ConfigMap as kubeadm does. It tells clients with a bootstrap token how to reach the cluster.
 */
function clusterInfo({ address, port }: BootstrapEnvironment['endpoint'], rootCaPem: string): object {
  const kubeconfig = [
    'apiVersion: v1',
    'clusters:',
    '- cluster:',
    `    certificate-authority-data: ${btoa(rootCaPem)}`,
    `    server: https://${joinHostPort(address, port)}`,
    '  name: ""',
    'contexts: null',
    'current-context: ""',
    'kind: Config',
    'users: null',
    ''
  ]
  const metadata = { name: 'cluster-info', namespace: 'kube-public' }
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { kubeconfig: kubeconfig.join('\n') } }
}

export const serviceCidrsPath = '/apis/networking.k8s.io/v1/servicecidrs'

/** Writes the default ServiceCIDR's status separately, in versions that drop the status on creation. */
export function* markRangeReady(
  { gates, serviceCidrs, isPlain }: BootstrapContext,
  send: LoopbackClient,
  nowMs: number
): Flow<void> {
  if (gates.has('ServiceCIDRStatusFieldWiping'))
    yield* send(
      'PUT',
      `${serviceCidrsPath}/${defaultServiceCidrName}/status`,
      defaultServiceCidr(serviceCidrs, nowMs, isPlain)
    )
}

/**
 * Builds the default ServiceCIDR in its reconciled state, so that its controller need not start. A standalone server
 * has no controller, so it omits the finalizer.
 */
export const defaultServiceCidr = (cidrs: readonly string[], nowMs: number, isPlain = false): object => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'ServiceCIDR',
  metadata: { name: defaultServiceCidrName, ...(!isPlain && { finalizers: [serviceRangeFinalizer] }) },
  spec: { cidrs },
  status: {
    conditions: [
      {
        ...serviceRangeReady,
        ...(isPlain && { message: 'Kubernetes default Service CIDR is ready' }),
        lastTransitionTime: formatTime(nowMs)
      }
    ]
  }
})
