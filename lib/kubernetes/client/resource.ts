// A `Resource` locates a kind of object in the API. Both a `Kind` from lib/kubernetes/kinds and a discovery result
// satisfy this interface.
//
// Components take the kinds that they use from `resources`, so that a controller's thread does not load the validation
// code of every kind.

import type {
  CertificateSigningRequest,
  ClusterRole,
  ClusterTrustBundle,
  ConfigMap,
  ControllerRevision,
  CronJob,
  CSIDriver,
  CSINode,
  CSIStorageCapacity,
  DaemonSet,
  Deployment,
  DeviceClass,
  DeviceTaintRule,
  EndpointSlice,
  Endpoints,
  Event,
  HorizontalPodAutoscaler,
  Ingress,
  IngressClass,
  IPAddress,
  Job,
  Lease,
  Namespace,
  NetworkPolicy,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  PodCertificateRequest,
  PodDisruptionBudget,
  ReplicaSet,
  ReplicationController,
  ResourceClaim,
  ResourceClaimTemplate,
  ResourceQuota,
  ResourceSlice,
  RuntimeClass,
  Secret,
  Service,
  ServiceAccount,
  ServiceCIDR,
  StatefulSet,
  StorageClass,
  StorageVersionMigration,
  VolumeAttachment,
  VolumeAttributesClass
} from '../kinds/index.js'
import { names } from '../names/index.js'
import type { ApiObject } from '../object/index.js'

declare const holds: unique symbol

export interface Resource<T extends ApiObject = ApiObject> {
  readonly group: string // '' is the core group.
  readonly version: string
  readonly kind: string
  readonly plural: string
  readonly namespaced: boolean
  readonly [holds]?: T // This phantom field carries the object type and is never set at run time.
}

/** Identifies one object of a resource. An object's metadata satisfies this interface. */
export interface ObjectName {
  readonly namespace?: string | undefined
  readonly name?: string | undefined
  readonly uid?: string | undefined
}

/** Returns the version-independent name of a resource, such as `deployments.apps`. */
export const groupResource = ({ group, plural }: Pick<Resource, 'group' | 'plural'>): string =>
  group === '' ? plural : `${plural}.${group}`

/**
 * Returns a path such as `/apis/apps/v1/namespaces/default/deployments/web/status`. Without a name it addresses the
 * collection, and without a namespace it covers all namespaces.
 */
export function resourcePath(resource: Resource, at: ObjectName = {}, subresource?: string): string {
  const { group, version, plural, namespaced } = resource
  let path = group === '' ? `/api/${version}` : `/apis/${group}/${version}`
  if (namespaced && at.namespace !== undefined && at.namespace !== '') path += `/namespaces/${encodeURIComponent(at.namespace)}`
  path += `/${plural}`
  if (at.name !== undefined) path += `/${encodeURIComponent(at.name)}`
  return subresource === undefined ? path : `${path}/${subresource}`
}

export type Query = Readonly<Record<string, string | number | boolean | undefined>>

/** Returns a query string such as `?a=1&b=2`, or '' if there are no parameters. Undefined values are omitted. */
export function queryText(query: Query): string {
  const pairs: string[] = []
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) pairs.push(`${encodeURIComponent(name)}=${encodeURIComponent(value)}`)
  }
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`
}

const of = <T extends ApiObject>({ group, version, kind, plural, namespaced }: Resource): Resource<T> => ({
  group,
  version,
  kind,
  plural,
  namespaced
})

/** The resources that components use, each with the type of its objects. */
export const resources = {
  bindings: of<ApiObject>(names.bindings),
  certificateSigningRequests: of<CertificateSigningRequest>(names.certificateSigningRequests),
  clusterRoles: of<ClusterRole>(names.clusterRoles),
  clusterTrustBundles: of<ClusterTrustBundle>(names.clusterTrustBundles),
  configMaps: of<ConfigMap>(names.configMaps),
  controllerRevisions: of<ControllerRevision>(names.controllerRevisions),
  cronJobs: of<CronJob>(names.cronJobs),
  daemonSets: of<DaemonSet>(names.daemonSets),
  csiDrivers: of<CSIDriver>(names.csiDrivers),
  csiNodes: of<CSINode>(names.csiNodes),
  csiStorageCapacities: of<CSIStorageCapacity>(names.csiStorageCapacities),
  deployments: of<Deployment>(names.deployments),
  deviceClasses: of<DeviceClass>(names.deviceClasses),
  deviceTaintRules: of<DeviceTaintRule>(names.deviceTaintRules),
  endpoints: of<Endpoints>(names.endpoints),
  endpointSlices: of<EndpointSlice>(names.endpointSlices),
  events: of<Event>(names.events),
  horizontalPodAutoscalers: of<HorizontalPodAutoscaler>(names.horizontalPodAutoscalers),
  ipAddresses: of<IPAddress>(names.ipAddresses),
  jobs: of<Job>(names.jobs),
  leases: of<Lease>(names.leases),
  namespaces: of<Namespace>(names.namespaces),
  nodes: of<Node>(names.nodes),
  persistentVolumeClaims: of<PersistentVolumeClaim>(names.persistentVolumeClaims),
  persistentVolumes: of<PersistentVolume>(names.persistentVolumes),
  podCertificateRequests: of<PodCertificateRequest>(names.podCertificateRequests),
  podDisruptionBudgets: of<PodDisruptionBudget>(names.podDisruptionBudgets),
  pods: of<Pod>(names.pods),
  replicationControllers: of<ReplicationController>(names.replicationControllers),
  replicaSets: of<ReplicaSet>(names.replicaSets),
  resourceClaims: of<ResourceClaim>(names.resourceClaims),
  resourceClaimTemplates: of<ResourceClaimTemplate>(names.resourceClaimTemplates),
  resourceSlices: of<ResourceSlice>(names.resourceSlices),
  volumeAttachments: of<VolumeAttachment>(names.volumeAttachments),
  volumeAttributesClasses: of<VolumeAttributesClass>(names.volumeAttributesClasses),
  resourceQuotas: of<ResourceQuota>(names.resourceQuotas),
  networkPolicies: of<NetworkPolicy>(names.networkPolicies),
  ingresses: of<Ingress>(names.ingresses),
  ingressClasses: of<IngressClass>(names.ingressClasses),
  runtimeClasses: of<RuntimeClass>(names.runtimeClasses),
  secrets: of<Secret>(names.secrets),
  serviceAccounts: of<ServiceAccount>(names.serviceAccounts),
  serviceCIDRs: of<ServiceCIDR>(names.serviceCIDRs),
  services: of<Service>(names.services),
  statefulSets: of<StatefulSet>(names.statefulSets),
  storageVersionMigrations: of<StorageVersionMigration>(names.storageVersionMigrations),
  storageClasses: of<StorageClass>(names.storageClasses)
} as const
