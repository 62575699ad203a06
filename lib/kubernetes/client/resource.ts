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

declare const objectType: unique symbol

export interface Resource<T extends ApiObject = ApiObject> {
  readonly group: string // '' is the core group.
  readonly version: string
  readonly kind: string
  readonly plural: string
  readonly namespaced: boolean
  readonly [objectType]?: T // This phantom field carries the object type and is never set at run time.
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
export function resourcePath(resource: Resource, target: ObjectName = {}, subresource?: string): string {
  const { group, version, plural, namespaced } = resource
  let path = group === '' ? `/api/${version}` : `/apis/${group}/${version}`
  if (namespaced && target.namespace !== undefined && target.namespace !== '')
    path += `/namespaces/${encodeURIComponent(target.namespace)}`
  path += `/${plural}`
  if (target.name !== undefined) path += `/${encodeURIComponent(target.name)}`
  return subresource === undefined ? path : `${path}/${subresource}`
}

export type Query = Readonly<Record<string, string | number | boolean | undefined>>

/** Returns a query string such as `?a=1&b=2`, or '' if there are no parameters. Undefined values are omitted. */
export function formatQuery(query: Query): string {
  const pairs: string[] = []
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) pairs.push(`${encodeURIComponent(name)}=${encodeURIComponent(value)}`)
  }
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`
}

const typedResource = <T extends ApiObject>({ group, version, kind, plural, namespaced }: Resource): Resource<T> => ({
  group,
  version,
  kind,
  plural,
  namespaced
})

/** The resources that components use, each with the type of its objects. */
export const resources = {
  bindings: typedResource<ApiObject>(names.bindings),
  certificateSigningRequests: typedResource<CertificateSigningRequest>(names.certificateSigningRequests),
  clusterRoles: typedResource<ClusterRole>(names.clusterRoles),
  clusterTrustBundles: typedResource<ClusterTrustBundle>(names.clusterTrustBundles),
  configMaps: typedResource<ConfigMap>(names.configMaps),
  controllerRevisions: typedResource<ControllerRevision>(names.controllerRevisions),
  cronJobs: typedResource<CronJob>(names.cronJobs),
  daemonSets: typedResource<DaemonSet>(names.daemonSets),
  csiDrivers: typedResource<CSIDriver>(names.csiDrivers),
  csiNodes: typedResource<CSINode>(names.csiNodes),
  csiStorageCapacities: typedResource<CSIStorageCapacity>(names.csiStorageCapacities),
  deployments: typedResource<Deployment>(names.deployments),
  deviceClasses: typedResource<DeviceClass>(names.deviceClasses),
  deviceTaintRules: typedResource<DeviceTaintRule>(names.deviceTaintRules),
  endpoints: typedResource<Endpoints>(names.endpoints),
  endpointSlices: typedResource<EndpointSlice>(names.endpointSlices),
  events: typedResource<Event>(names.events),
  horizontalPodAutoscalers: typedResource<HorizontalPodAutoscaler>(names.horizontalPodAutoscalers),
  ipAddresses: typedResource<IPAddress>(names.ipAddresses),
  jobs: typedResource<Job>(names.jobs),
  leases: typedResource<Lease>(names.leases),
  namespaces: typedResource<Namespace>(names.namespaces),
  nodes: typedResource<Node>(names.nodes),
  persistentVolumeClaims: typedResource<PersistentVolumeClaim>(names.persistentVolumeClaims),
  persistentVolumes: typedResource<PersistentVolume>(names.persistentVolumes),
  podCertificateRequests: typedResource<PodCertificateRequest>(names.podCertificateRequests),
  podDisruptionBudgets: typedResource<PodDisruptionBudget>(names.podDisruptionBudgets),
  pods: typedResource<Pod>(names.pods),
  replicationControllers: typedResource<ReplicationController>(names.replicationControllers),
  replicaSets: typedResource<ReplicaSet>(names.replicaSets),
  resourceClaims: typedResource<ResourceClaim>(names.resourceClaims),
  resourceClaimTemplates: typedResource<ResourceClaimTemplate>(names.resourceClaimTemplates),
  resourceSlices: typedResource<ResourceSlice>(names.resourceSlices),
  volumeAttachments: typedResource<VolumeAttachment>(names.volumeAttachments),
  volumeAttributesClasses: typedResource<VolumeAttributesClass>(names.volumeAttributesClasses),
  resourceQuotas: typedResource<ResourceQuota>(names.resourceQuotas),
  networkPolicies: typedResource<NetworkPolicy>(names.networkPolicies),
  ingresses: typedResource<Ingress>(names.ingresses),
  ingressClasses: typedResource<IngressClass>(names.ingressClasses),
  runtimeClasses: typedResource<RuntimeClass>(names.runtimeClasses),
  secrets: typedResource<Secret>(names.secrets),
  serviceAccounts: typedResource<ServiceAccount>(names.serviceAccounts),
  serviceCIDRs: typedResource<ServiceCIDR>(names.serviceCIDRs),
  services: typedResource<Service>(names.services),
  statefulSets: typedResource<StatefulSet>(names.statefulSets),
  storageVersionMigrations: typedResource<StorageVersionMigration>(names.storageVersionMigrations),
  storageClasses: typedResource<StorageClass>(names.storageClasses)
} as const
