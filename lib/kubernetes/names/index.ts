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
  readonly storedUnder: string
}

type More = Partial<Pick<KindNames, 'shortNames' | 'categories' | 'schemaName' | 'storedUnder'>>

const none: readonly string[] = []

/** The schema name uses the first label of the group, which is the directory of its Go package. */
const row = (namespaced: boolean, groupVersion: string, kind: string, plural: string, more: More): KindNames => {
  const slash = groupVersion.indexOf('/')
  const group = groupVersion.slice(0, Math.max(0, slash))
  const version = groupVersion.slice(slash + 1)
  const schemaName = `io.k8s.api.${group.split('.')[0] || 'core'}.${version}.${kind}`
  return { group, version, kind, plural, namespaced, shortNames: none, categories: none, schemaName, storedUnder: plural, ...more }
}

const within = (groupVersion: string, kind: string, plural: string, more: More = {}): KindNames =>
  row(true, groupVersion, kind, plural, more)
const cluster = (groupVersion: string, kind: string, plural: string, more: More = {}): KindNames =>
  row(false, groupVersion, kind, plural, more)

const all = ['all']
const extensions = ['api-extensions']
const admission = 'admissionregistration.k8s.io/v1'
const admissionBeta = 'admissionregistration.k8s.io/v1beta1'
const extending = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1'

export const names = {
  bindings: within('v1', 'Binding', 'bindings'),
  componentStatuses: cluster('v1', 'ComponentStatus', 'componentstatuses', { shortNames: ['cs'] }),
  configMaps: within('v1', 'ConfigMap', 'configmaps', { shortNames: ['cm'] }),
  endpoints: within('v1', 'Endpoints', 'endpoints', { shortNames: ['ep'], storedUnder: 'services/endpoints' }),
  events: within('v1', 'Event', 'events', { shortNames: ['ev'] }),
  limitRanges: within('v1', 'LimitRange', 'limitranges', { shortNames: ['limits'] }),
  namespaces: cluster('v1', 'Namespace', 'namespaces', { shortNames: ['ns'] }),
  nodes: cluster('v1', 'Node', 'nodes', { shortNames: ['no'], storedUnder: 'minions' }),
  persistentVolumeClaims: within('v1', 'PersistentVolumeClaim', 'persistentvolumeclaims', { shortNames: ['pvc'] }),
  persistentVolumes: cluster('v1', 'PersistentVolume', 'persistentvolumes', { shortNames: ['pv'] }),
  pods: within('v1', 'Pod', 'pods', { shortNames: ['po'], categories: all }),
  podTemplates: within('v1', 'PodTemplate', 'podtemplates'),
  replicationControllers: within('v1', 'ReplicationController', 'replicationcontrollers', {
    shortNames: ['rc'],
    categories: all,
    storedUnder: 'controllers'
  }),
  resourceQuotas: within('v1', 'ResourceQuota', 'resourcequotas', { shortNames: ['quota'] }),
  secrets: within('v1', 'Secret', 'secrets'),
  serviceAccounts: within('v1', 'ServiceAccount', 'serviceaccounts', { shortNames: ['sa'] }),
  services: within('v1', 'Service', 'services', { shortNames: ['svc'], categories: all, storedUnder: 'services/specs' }),

  mutatingAdmissionPolicies: cluster(admission, 'MutatingAdmissionPolicy', 'mutatingadmissionpolicies', { categories: extensions }),
  mutatingAdmissionPolicyBindings: cluster(admission, 'MutatingAdmissionPolicyBinding', 'mutatingadmissionpolicybindings', {
    categories: extensions
  }),
  mutatingAdmissionPoliciesBeta: cluster(admissionBeta, 'MutatingAdmissionPolicy', 'mutatingadmissionpolicies', { categories: extensions }),
  mutatingAdmissionPolicyBindingsBeta: cluster(admissionBeta, 'MutatingAdmissionPolicyBinding', 'mutatingadmissionpolicybindings', {
    categories: extensions
  }),
  mutatingWebhookConfigurations: cluster(admission, 'MutatingWebhookConfiguration', 'mutatingwebhookconfigurations', {
    categories: extensions
  }),
  validatingAdmissionPolicies: cluster(admission, 'ValidatingAdmissionPolicy', 'validatingadmissionpolicies', { categories: extensions }),
  validatingAdmissionPolicyBindings: cluster(admission, 'ValidatingAdmissionPolicyBinding', 'validatingadmissionpolicybindings', {
    categories: extensions
  }),
  validatingWebhookConfigurations: cluster(admission, 'ValidatingWebhookConfiguration', 'validatingwebhookconfigurations', {
    categories: extensions
  }),

  customResourceDefinitions: cluster('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'customresourcedefinitions', {
    shortNames: ['crd', 'crds'],
    categories: extensions,
    schemaName: `${extending}.CustomResourceDefinition`,
    storedUnder: 'apiextensions.k8s.io/customresourcedefinitions'
  }),

  apiServices: cluster('apiregistration.k8s.io/v1', 'APIService', 'apiservices', {
    categories: extensions,
    schemaName: 'io.k8s.kube-aggregator.pkg.apis.apiregistration.v1.APIService',
    storedUnder: 'apiregistration.k8s.io/apiservices'
  }),

  controllerRevisions: within('apps/v1', 'ControllerRevision', 'controllerrevisions'),
  daemonSets: within('apps/v1', 'DaemonSet', 'daemonsets', { shortNames: ['ds'], categories: all }),
  deployments: within('apps/v1', 'Deployment', 'deployments', { shortNames: ['deploy'], categories: all }),
  replicaSets: within('apps/v1', 'ReplicaSet', 'replicasets', { shortNames: ['rs'], categories: all }),
  statefulSets: within('apps/v1', 'StatefulSet', 'statefulsets', { shortNames: ['sts'], categories: all }),

  selfSubjectReviews: cluster('authentication.k8s.io/v1', 'SelfSubjectReview', 'selfsubjectreviews'),
  tokenReviews: cluster('authentication.k8s.io/v1', 'TokenReview', 'tokenreviews'),
  localSubjectAccessReviews: within('authorization.k8s.io/v1', 'LocalSubjectAccessReview', 'localsubjectaccessreviews'),
  selfSubjectAccessReviews: cluster('authorization.k8s.io/v1', 'SelfSubjectAccessReview', 'selfsubjectaccessreviews'),
  selfSubjectRulesReviews: cluster('authorization.k8s.io/v1', 'SelfSubjectRulesReview', 'selfsubjectrulesreviews'),
  subjectAccessReviews: cluster('authorization.k8s.io/v1', 'SubjectAccessReview', 'subjectaccessreviews'),

  horizontalPodAutoscalers: within('autoscaling/v2', 'HorizontalPodAutoscaler', 'horizontalpodautoscalers', {
    shortNames: ['hpa'],
    categories: all
  }),
  horizontalPodAutoscalersV1: within('autoscaling/v1', 'HorizontalPodAutoscaler', 'horizontalpodautoscalers', {
    shortNames: ['hpa'],
    categories: all
  }),

  cronJobs: within('batch/v1', 'CronJob', 'cronjobs', { shortNames: ['cj'], categories: all }),
  jobs: within('batch/v1', 'Job', 'jobs', { categories: all }),
  certificateSigningRequests: cluster('certificates.k8s.io/v1', 'CertificateSigningRequest', 'certificatesigningrequests', {
    shortNames: ['csr']
  }),
  clusterTrustBundles: cluster('certificates.k8s.io/v1', 'ClusterTrustBundle', 'clustertrustbundles'),
  podCertificateRequests: within('certificates.k8s.io/v1', 'PodCertificateRequest', 'podcertificaterequests'),
  leases: within('coordination.k8s.io/v1', 'Lease', 'leases'),
  endpointSlices: within('discovery.k8s.io/v1', 'EndpointSlice', 'endpointslices'),
  eventsEvents: within('events.k8s.io/v1', 'Event', 'events', { shortNames: ['ev'] }),
  flowSchemas: cluster('flowcontrol.apiserver.k8s.io/v1', 'FlowSchema', 'flowschemas'),
  priorityLevelConfigurations: cluster('flowcontrol.apiserver.k8s.io/v1', 'PriorityLevelConfiguration', 'prioritylevelconfigurations'),

  ingressClasses: cluster('networking.k8s.io/v1', 'IngressClass', 'ingressclasses'),
  ingresses: within('networking.k8s.io/v1', 'Ingress', 'ingresses', { shortNames: ['ing'], storedUnder: 'ingress' }),
  ipAddresses: cluster('networking.k8s.io/v1', 'IPAddress', 'ipaddresses', { shortNames: ['ip'] }),
  networkPolicies: within('networking.k8s.io/v1', 'NetworkPolicy', 'networkpolicies', { shortNames: ['netpol'] }),
  serviceCIDRs: cluster('networking.k8s.io/v1', 'ServiceCIDR', 'servicecidrs'),

  runtimeClasses: cluster('node.k8s.io/v1', 'RuntimeClass', 'runtimeclasses'),
  podDisruptionBudgets: within('policy/v1', 'PodDisruptionBudget', 'poddisruptionbudgets', { shortNames: ['pdb'] }),
  clusterRoleBindings: cluster('rbac.authorization.k8s.io/v1', 'ClusterRoleBinding', 'clusterrolebindings'),
  clusterRoles: cluster('rbac.authorization.k8s.io/v1', 'ClusterRole', 'clusterroles'),
  roleBindings: within('rbac.authorization.k8s.io/v1', 'RoleBinding', 'rolebindings'),
  roles: within('rbac.authorization.k8s.io/v1', 'Role', 'roles'),

  deviceClasses: cluster('resource.k8s.io/v1', 'DeviceClass', 'deviceclasses'),
  deviceTaintRules: cluster('resource.k8s.io/v1', 'DeviceTaintRule', 'devicetaintrules'),
  resourceClaims: within('resource.k8s.io/v1', 'ResourceClaim', 'resourceclaims'),
  resourceClaimTemplates: within('resource.k8s.io/v1', 'ResourceClaimTemplate', 'resourceclaimtemplates'),
  resourceSlices: cluster('resource.k8s.io/v1', 'ResourceSlice', 'resourceslices'),

  priorityClasses: cluster('scheduling.k8s.io/v1', 'PriorityClass', 'priorityclasses', { shortNames: ['pc'] }),
  storageVersionMigrations: cluster('storagemigration.k8s.io/v1', 'StorageVersionMigration', 'storageversionmigrations'),
  csiDrivers: cluster('storage.k8s.io/v1', 'CSIDriver', 'csidrivers'),
  csiNodes: cluster('storage.k8s.io/v1', 'CSINode', 'csinodes'),
  csiStorageCapacities: within('storage.k8s.io/v1', 'CSIStorageCapacity', 'csistoragecapacities'),
  storageClasses: cluster('storage.k8s.io/v1', 'StorageClass', 'storageclasses', { shortNames: ['sc'] }),
  volumeAttachments: cluster('storage.k8s.io/v1', 'VolumeAttachment', 'volumeattachments'),
  volumeAttributesClasses: cluster('storage.k8s.io/v1', 'VolumeAttributesClass', 'volumeattributesclasses', { shortNames: ['vac'] })
} as const satisfies Readonly<Record<string, KindNames>>

/** Kinds that are only ever the body of a subresource. */
export const bodies = {
  evictions: within('policy/v1', 'Eviction', ''),
  scales: within('autoscaling/v1', 'Scale', ''),
  tokenRequests: within('authentication.k8s.io/v1', 'TokenRequest', '')
} as const satisfies Readonly<Record<string, KindNames>>

export { clusterDnsIndex, firstServiceRange, serviceRangeFinalizer, serviceRangeReady } from './addresses.js'
export { providedAddress, uninitializedTaint } from './cloud.js'
export { dnsActor, dnsReplacedAnnotation, dnsSliceManager, dnsUser } from './dns.js'
export { isOfOtherMember, memberName, memberOf } from './members.js'
export { type OwnPlural, ownGroup, ownNames, ownVersion } from './own.js'
export { isOwnNodeName, isStandIn, standInLabel, standInSettings, standInSettingsMap, standInTaint, standInTainted } from './stand-ins.js'
