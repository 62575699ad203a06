// A table with one row for each Kubernetes kind. It gives the kind's names in URL paths, in objects, on the command
// line and in the store.
//
// The kinds (lib/kubernetes/kinds), the clients and the build all read this table. The build generates a schema for
// every row, and OpenAPI documents for the kinds that are served. Kinds that are not served yet already have a row, so
// serving one takes only a file and a line in the registry.

export interface KindNames {
  readonly group: string // '' is the core group.
  readonly version: string
  readonly kind: string
  readonly plural: string
  readonly shortNames: readonly string[]
  readonly categories: readonly string[]
  readonly namespaced: boolean
  readonly schemaName: string // The name of upstream's OpenAPI model, such as `io.k8s.api.core.v1.Pod`.
  /**
   * The key prefix of the objects below `/registry/`, with at most two segments
   * (pkg/kubeapiserver/default_storage_factory_builder.go).
   */
  readonly storagePrefix: string
}

type Overrides = Partial<Pick<KindNames, 'shortNames' | 'categories' | 'schemaName' | 'storagePrefix'>>

const none: readonly string[] = []

/** The schema name uses the first label of the group, which is the directory of its Go package. */
const row = (
  namespaced: boolean,
  groupVersion: string,
  kind: string,
  plural: string,
  overrides: Overrides
): KindNames => {
  const slash = groupVersion.indexOf('/')
  const group = groupVersion.slice(0, Math.max(0, slash))
  const version = groupVersion.slice(slash + 1)
  const schemaName = `io.k8s.api.${group.split('.')[0] || 'core'}.${version}.${kind}`
  return {
    group,
    version,
    kind,
    plural,
    namespaced,
    shortNames: none,
    categories: none,
    schemaName,
    storagePrefix: plural,
    ...overrides
  }
}

const namespacedKind = (groupVersion: string, kind: string, plural: string, overrides: Overrides = {}): KindNames =>
  row(true, groupVersion, kind, plural, overrides)
const clusterKind = (groupVersion: string, kind: string, plural: string, overrides: Overrides = {}): KindNames =>
  row(false, groupVersion, kind, plural, overrides)

const all = ['all']
const extensions = ['api-extensions']
const admission = 'admissionregistration.k8s.io/v1'
const admissionBeta = 'admissionregistration.k8s.io/v1beta1'
const apiextensionsPackage = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1'

export const names = {
  bindings: namespacedKind('v1', 'Binding', 'bindings'),
  componentStatuses: clusterKind('v1', 'ComponentStatus', 'componentstatuses', { shortNames: ['cs'] }),
  configMaps: namespacedKind('v1', 'ConfigMap', 'configmaps', { shortNames: ['cm'] }),
  endpoints: namespacedKind('v1', 'Endpoints', 'endpoints', {
    shortNames: ['ep'],
    storagePrefix: 'services/endpoints'
  }),
  events: namespacedKind('v1', 'Event', 'events', { shortNames: ['ev'] }),
  limitRanges: namespacedKind('v1', 'LimitRange', 'limitranges', { shortNames: ['limits'] }),
  namespaces: clusterKind('v1', 'Namespace', 'namespaces', { shortNames: ['ns'] }),
  nodes: clusterKind('v1', 'Node', 'nodes', { shortNames: ['no'], storagePrefix: 'minions' }),
  persistentVolumeClaims: namespacedKind('v1', 'PersistentVolumeClaim', 'persistentvolumeclaims', {
    shortNames: ['pvc']
  }),
  persistentVolumes: clusterKind('v1', 'PersistentVolume', 'persistentvolumes', { shortNames: ['pv'] }),
  pods: namespacedKind('v1', 'Pod', 'pods', { shortNames: ['po'], categories: all }),
  podTemplates: namespacedKind('v1', 'PodTemplate', 'podtemplates'),
  replicationControllers: namespacedKind('v1', 'ReplicationController', 'replicationcontrollers', {
    shortNames: ['rc'],
    categories: all,
    storagePrefix: 'controllers'
  }),
  resourceQuotas: namespacedKind('v1', 'ResourceQuota', 'resourcequotas', { shortNames: ['quota'] }),
  secrets: namespacedKind('v1', 'Secret', 'secrets'),
  serviceAccounts: namespacedKind('v1', 'ServiceAccount', 'serviceaccounts', { shortNames: ['sa'] }),
  services: namespacedKind('v1', 'Service', 'services', {
    shortNames: ['svc'],
    categories: all,
    storagePrefix: 'services/specs'
  }),

  mutatingAdmissionPolicies: clusterKind(admission, 'MutatingAdmissionPolicy', 'mutatingadmissionpolicies', {
    categories: extensions
  }),
  mutatingAdmissionPolicyBindings: clusterKind(
    admission,
    'MutatingAdmissionPolicyBinding',
    'mutatingadmissionpolicybindings',
    {
      categories: extensions
    }
  ),
  mutatingAdmissionPoliciesBeta: clusterKind(admissionBeta, 'MutatingAdmissionPolicy', 'mutatingadmissionpolicies', {
    categories: extensions
  }),
  mutatingAdmissionPolicyBindingsBeta: clusterKind(
    admissionBeta,
    'MutatingAdmissionPolicyBinding',
    'mutatingadmissionpolicybindings',
    {
      categories: extensions
    }
  ),
  mutatingWebhookConfigurations: clusterKind(
    admission,
    'MutatingWebhookConfiguration',
    'mutatingwebhookconfigurations',
    {
      categories: extensions
    }
  ),
  validatingAdmissionPolicies: clusterKind(admission, 'ValidatingAdmissionPolicy', 'validatingadmissionpolicies', {
    categories: extensions
  }),
  validatingAdmissionPolicyBindings: clusterKind(
    admission,
    'ValidatingAdmissionPolicyBinding',
    'validatingadmissionpolicybindings',
    {
      categories: extensions
    }
  ),
  validatingWebhookConfigurations: clusterKind(
    admission,
    'ValidatingWebhookConfiguration',
    'validatingwebhookconfigurations',
    {
      categories: extensions
    }
  ),

  customResourceDefinitions: clusterKind(
    'apiextensions.k8s.io/v1',
    'CustomResourceDefinition',
    'customresourcedefinitions',
    {
      shortNames: ['crd', 'crds'],
      categories: extensions,
      schemaName: `${apiextensionsPackage}.CustomResourceDefinition`,
      storagePrefix: 'apiextensions.k8s.io/customresourcedefinitions'
    }
  ),

  apiServices: clusterKind('apiregistration.k8s.io/v1', 'APIService', 'apiservices', {
    categories: extensions,
    schemaName: 'io.k8s.kube-aggregator.pkg.apis.apiregistration.v1.APIService',
    storagePrefix: 'apiregistration.k8s.io/apiservices'
  }),

  controllerRevisions: namespacedKind('apps/v1', 'ControllerRevision', 'controllerrevisions'),
  daemonSets: namespacedKind('apps/v1', 'DaemonSet', 'daemonsets', { shortNames: ['ds'], categories: all }),
  deployments: namespacedKind('apps/v1', 'Deployment', 'deployments', { shortNames: ['deploy'], categories: all }),
  replicaSets: namespacedKind('apps/v1', 'ReplicaSet', 'replicasets', { shortNames: ['rs'], categories: all }),
  statefulSets: namespacedKind('apps/v1', 'StatefulSet', 'statefulsets', { shortNames: ['sts'], categories: all }),

  selfSubjectReviews: clusterKind('authentication.k8s.io/v1', 'SelfSubjectReview', 'selfsubjectreviews'),
  tokenReviews: clusterKind('authentication.k8s.io/v1', 'TokenReview', 'tokenreviews'),
  localSubjectAccessReviews: namespacedKind(
    'authorization.k8s.io/v1',
    'LocalSubjectAccessReview',
    'localsubjectaccessreviews'
  ),
  selfSubjectAccessReviews: clusterKind(
    'authorization.k8s.io/v1',
    'SelfSubjectAccessReview',
    'selfsubjectaccessreviews'
  ),
  selfSubjectRulesReviews: clusterKind('authorization.k8s.io/v1', 'SelfSubjectRulesReview', 'selfsubjectrulesreviews'),
  subjectAccessReviews: clusterKind('authorization.k8s.io/v1', 'SubjectAccessReview', 'subjectaccessreviews'),

  horizontalPodAutoscalers: namespacedKind('autoscaling/v2', 'HorizontalPodAutoscaler', 'horizontalpodautoscalers', {
    shortNames: ['hpa'],
    categories: all
  }),
  horizontalPodAutoscalersV1: namespacedKind('autoscaling/v1', 'HorizontalPodAutoscaler', 'horizontalpodautoscalers', {
    shortNames: ['hpa'],
    categories: all
  }),

  cronJobs: namespacedKind('batch/v1', 'CronJob', 'cronjobs', { shortNames: ['cj'], categories: all }),
  jobs: namespacedKind('batch/v1', 'Job', 'jobs', { categories: all }),
  certificateSigningRequests: clusterKind(
    'certificates.k8s.io/v1',
    'CertificateSigningRequest',
    'certificatesigningrequests',
    {
      shortNames: ['csr']
    }
  ),
  clusterTrustBundles: clusterKind('certificates.k8s.io/v1', 'ClusterTrustBundle', 'clustertrustbundles'),
  podCertificateRequests: namespacedKind('certificates.k8s.io/v1', 'PodCertificateRequest', 'podcertificaterequests'),
  leases: namespacedKind('coordination.k8s.io/v1', 'Lease', 'leases'),
  endpointSlices: namespacedKind('discovery.k8s.io/v1', 'EndpointSlice', 'endpointslices'),
  eventsEvents: namespacedKind('events.k8s.io/v1', 'Event', 'events', { shortNames: ['ev'] }),
  flowSchemas: clusterKind('flowcontrol.apiserver.k8s.io/v1', 'FlowSchema', 'flowschemas'),
  priorityLevelConfigurations: clusterKind(
    'flowcontrol.apiserver.k8s.io/v1',
    'PriorityLevelConfiguration',
    'prioritylevelconfigurations'
  ),

  ingressClasses: clusterKind('networking.k8s.io/v1', 'IngressClass', 'ingressclasses'),
  ingresses: namespacedKind('networking.k8s.io/v1', 'Ingress', 'ingresses', {
    shortNames: ['ing'],
    storagePrefix: 'ingress'
  }),
  ipAddresses: clusterKind('networking.k8s.io/v1', 'IPAddress', 'ipaddresses', { shortNames: ['ip'] }),
  networkPolicies: namespacedKind('networking.k8s.io/v1', 'NetworkPolicy', 'networkpolicies', {
    shortNames: ['netpol']
  }),
  serviceCIDRs: clusterKind('networking.k8s.io/v1', 'ServiceCIDR', 'servicecidrs'),

  runtimeClasses: clusterKind('node.k8s.io/v1', 'RuntimeClass', 'runtimeclasses'),
  podDisruptionBudgets: namespacedKind('policy/v1', 'PodDisruptionBudget', 'poddisruptionbudgets', {
    shortNames: ['pdb']
  }),
  clusterRoleBindings: clusterKind('rbac.authorization.k8s.io/v1', 'ClusterRoleBinding', 'clusterrolebindings'),
  clusterRoles: clusterKind('rbac.authorization.k8s.io/v1', 'ClusterRole', 'clusterroles'),
  roleBindings: namespacedKind('rbac.authorization.k8s.io/v1', 'RoleBinding', 'rolebindings'),
  roles: namespacedKind('rbac.authorization.k8s.io/v1', 'Role', 'roles'),

  deviceClasses: clusterKind('resource.k8s.io/v1', 'DeviceClass', 'deviceclasses'),
  deviceTaintRules: clusterKind('resource.k8s.io/v1', 'DeviceTaintRule', 'devicetaintrules'),
  resourceClaims: namespacedKind('resource.k8s.io/v1', 'ResourceClaim', 'resourceclaims'),
  resourceClaimTemplates: namespacedKind('resource.k8s.io/v1', 'ResourceClaimTemplate', 'resourceclaimtemplates'),
  resourceSlices: clusterKind('resource.k8s.io/v1', 'ResourceSlice', 'resourceslices'),

  priorityClasses: clusterKind('scheduling.k8s.io/v1', 'PriorityClass', 'priorityclasses', { shortNames: ['pc'] }),
  storageVersionMigrations: clusterKind(
    'storagemigration.k8s.io/v1',
    'StorageVersionMigration',
    'storageversionmigrations'
  ),
  csiDrivers: clusterKind('storage.k8s.io/v1', 'CSIDriver', 'csidrivers'),
  csiNodes: clusterKind('storage.k8s.io/v1', 'CSINode', 'csinodes'),
  csiStorageCapacities: namespacedKind('storage.k8s.io/v1', 'CSIStorageCapacity', 'csistoragecapacities'),
  storageClasses: clusterKind('storage.k8s.io/v1', 'StorageClass', 'storageclasses', { shortNames: ['sc'] }),
  volumeAttachments: clusterKind('storage.k8s.io/v1', 'VolumeAttachment', 'volumeattachments'),
  volumeAttributesClasses: clusterKind('storage.k8s.io/v1', 'VolumeAttributesClass', 'volumeattributesclasses', {
    shortNames: ['vac']
  })
} as const satisfies Readonly<Record<string, KindNames>>

/** Kinds that are only ever the body of a subresource. */
export const subresourceBodyKinds = {
  evictions: namespacedKind('policy/v1', 'Eviction', ''),
  scales: namespacedKind('autoscaling/v1', 'Scale', ''),
  tokenRequests: namespacedKind('authentication.k8s.io/v1', 'TokenRequest', '')
} as const satisfies Readonly<Record<string, KindNames>>

export {
  builtInOsImage,
  hasBuiltInKubelet,
  isKabukiNodeName,
  isStandIn,
  standInLabel,
  standInSettings,
  standInSettingsMap,
  standInTaint,
  standInTaintedMarker
} from './built-in-node-label-and-taint.js'
export { dnsActor, dnsReplacedAnnotation, dnsSliceManager, dnsUser } from './dns-server-names.js'
export { providedNodeIpAnnotation, uninitializedTaint } from './external-cloud-provider.js'
export { floodClientActor, flooderActor } from './flood-names.js'
export { type KabukiPlural, kabukiGroup, kabukiGroupVersion, kabukiResourceNames } from './kabuki-api-group.js'
export {
  type Candidate,
  type CandidateStart,
  candidateOf,
  isHeldByOtherMember,
  isOfControlMachine,
  memberName,
  memberOf
} from './member-machine-names.js'
export { defaultPoolName, isRestrictedNodeLabel, nodeCapacityDefault, poolLabel, zoneLabel } from './node-labels.js'
export {
  clusterDnsIndex,
  defaultServiceCidrName,
  serviceRangeFinalizer,
  serviceRangeReady
} from './reserved-service-addresses.js'

/** The provisioner of the StorageClass `faulty`. */
export const faultyProvisioner = 'kabuki.dev/faulty'
/** `cloud-disk-controller` provisions no volume for a claim on which this is `true`. */
export const stuckClaimAnnotation = 'kabuki.dev/stuck-claim'
/** It lists the conditions that a node's kubelet reports without evicting any pod, such as `DiskPressure`. */
export const stuckPressureAnnotation = 'kabuki.dev/stuck-pressure'
export { normalizeControllerName } from './controller-names.js'
export { overloadSubject, type PodOverload, podOverloadActions, podOverloadsIn } from './overload-subject.js'
export * from './simulated-pod-annotations.js'
