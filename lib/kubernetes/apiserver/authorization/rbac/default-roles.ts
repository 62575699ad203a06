// Lists upstream's default ClusterRoles and Roles (plugin/pkg/auth/authorizer/rbac/bootstrappolicy: policy.go,
// namespace_policy.go). The controllers' roles are in `lib/kubernetes/roles`.

import { before, events, type GatedRule, paths, type RulesByRole, rule, when } from '../../../roles/index.js'

const health = '/healthz /livez /readyz'
const certificates = 'certificates.k8s.io'
const requests = 'certificatesigningrequests'
const approvers = 'system:certificates.k8s.io'
const reviews = [
  rule('create', 'authentication.k8s.io', 'tokenreviews'),
  rule('create', 'authorization.k8s.io', 'subjectaccessreviews')
]

const eventRules = (verbs: string): GatedRule[] => [
  ...before('1.35', rule(verbs, 'core', 'events')),
  ...when('1.35', rule(verbs, 'core events.k8s.io', 'events'))
]

/** The permissions of a node. The Node authorizer grants them, so no subject is bound to the role. */
const node = [
  rule('create', 'authentication.k8s.io', 'tokenreviews'),
  rule('create', 'authorization.k8s.io', 'subjectaccessreviews localsubjectaccessreviews'),
  rule('read', 'core', 'services'),
  rule('create read', 'core', 'nodes'),
  rule('update patch', 'core', 'nodes/status'),
  rule('update patch', 'core', 'nodes'),
  ...eventRules('create update patch'),
  rule('read', 'core', 'pods'),
  rule('create delete', 'core', 'pods'),
  rule('update patch', 'core', 'pods/status'),
  rule('create', 'core', 'pods/eviction'),
  rule('read', 'core', 'secrets configmaps'),
  rule('get', 'core', 'persistentvolumeclaims persistentvolumes'),
  rule('get', 'core', 'endpoints'),
  rule('create read', certificates, requests),
  rule('get create update patch delete', 'coordination.k8s.io', 'leases'),
  rule('get', 'storage.k8s.io', 'volumeattachments'),
  rule('create', 'core', 'serviceaccounts/token'),
  rule('get update patch', 'core', 'persistentvolumeclaims/status'),
  rule('read', 'storage.k8s.io', 'csidrivers'),
  rule('get create update patch delete', 'storage.k8s.io', 'csinodes'),
  rule('read', 'node.k8s.io', 'runtimeclasses'),
  rule('get', 'resource.k8s.io', 'resourceclaims'),
  rule('deletecollection', 'resource.k8s.io', 'resourceslices'),
  ...when('ClusterTrustBundle', rule('read', certificates, 'clustertrustbundles')),
  rule('get', 'core', 'serviceaccounts'),
  ...when('PodCertificateRequest', rule('read create', certificates, 'podcertificaterequests'))
]

const scheduler = [
  events,
  rule('create', 'coordination.k8s.io', 'leases'),
  rule('read update', 'coordination.k8s.io', 'leases', 'kube-scheduler'),
  rule('read write', 'coordination.k8s.io', 'leasecandidates'),
  rule('read', 'core', 'nodes'),
  rule('read delete', 'core', 'pods'),
  rule('create', 'core', 'pods/binding bindings'),
  rule('patch update', 'core', 'pods/status'),
  rule('read', 'core', 'services replicationcontrollers'),
  rule('read', 'apps extensions', 'replicasets'),
  rule('read', 'apps', 'statefulsets'),
  rule('read', 'policy', 'poddisruptionbudgets'),
  rule('read', 'core', 'persistentvolumeclaims persistentvolumes'),
  ...reviews,
  rule('read', 'storage.k8s.io', 'csinodes'),
  rule('read', 'storage.k8s.io', 'volumeattachments'),
  rule('read', 'core', 'namespaces'),
  rule('read', 'storage.k8s.io', 'csidrivers'),
  rule('read', 'storage.k8s.io', 'csistoragecapacities'),
  rule('read', 'resource.k8s.io', 'deviceclasses'),
  rule('read update patch', 'resource.k8s.io', 'resourceclaims'),
  rule('read update patch', 'resource.k8s.io', 'resourceclaims/status'),
  rule('update', 'core', 'pods/finalizers'),
  rule('read', 'resource.k8s.io', 'resourceslices'),
  ...when('DRAExtendedResource', rule('create delete', 'resource.k8s.io', 'resourceclaims')),
  ...when('DRADeviceTaintRules', rule('read', 'resource.k8s.io', 'devicetaintrules')),
  ...when(
    'DRAResourceClaimGranularStatusAuthorization',
    rule('update patch', 'resource.k8s.io', 'resourceclaims/binding')
  )
]

const controllerManager = [
  events,
  rule('create', 'coordination.k8s.io', 'leases'),
  rule('get update', 'coordination.k8s.io', 'leases', 'kube-controller-manager'),
  rule('create', 'core', 'secrets serviceaccounts'),
  rule('delete', 'core', 'secrets'),
  rule('get', 'core', 'namespaces secrets serviceaccounts configmaps'),
  rule('update', 'core', 'secrets serviceaccounts'),
  ...reviews,
  rule('list watch', '*', '*'),
  rule('create', 'core', 'serviceaccounts/token')
]

const edit = [
  rule('read', 'core', 'pods/attach pods/proxy pods/exec pods/portforward secrets services/proxy'),
  rule('impersonate', 'core', 'serviceaccounts'),
  rule('write', 'core', 'pods pods/attach pods/proxy pods/exec pods/portforward'),
  rule('create', 'core', 'pods/eviction'),
  rule(
    'write',
    'core',
    'replicationcontrollers replicationcontrollers/scale serviceaccounts services services/proxy persistentvolumeclaims configmaps secrets'
  ),
  rule('create', 'core', 'serviceaccounts/token'),
  ...eventRules('write'),
  rule(
    'write',
    'apps',
    'statefulsets statefulsets/scale daemonsets deployments deployments/scale deployments/rollback replicasets replicasets/scale'
  ),
  rule('write', 'autoscaling', 'horizontalpodautoscalers'),
  rule('write', 'batch', 'jobs cronjobs'),
  rule(
    'write',
    'extensions',
    'daemonsets deployments deployments/scale deployments/rollback ingresses replicasets replicasets/scale replicationcontrollers/scale networkpolicies'
  ),
  rule('write', 'policy', 'poddisruptionbudgets'),
  rule('write', 'networking.k8s.io', 'networkpolicies ingresses'),
  rule('read write', 'coordination.k8s.io', 'leases'),
  rule('write', 'resource.k8s.io', 'resourceclaims resourceclaimtemplates')
]

const view = [
  rule(
    'read',
    'core',
    'pods replicationcontrollers replicationcontrollers/scale serviceaccounts services services/status endpoints persistentvolumeclaims persistentvolumeclaims/status configmaps'
  ),
  rule(
    'read',
    'core',
    'limitranges resourcequotas bindings pods/status resourcequotas/status namespaces/status replicationcontrollers/status pods/log'
  ),
  rule('read', 'core', 'namespaces'),
  ...eventRules('read'),
  rule('read', 'discovery.k8s.io', 'endpointslices'),
  rule(
    'read',
    'apps',
    'controllerrevisions statefulsets statefulsets/status statefulsets/scale daemonsets daemonsets/status deployments deployments/status deployments/scale replicasets replicasets/status replicasets/scale'
  ),
  rule('read', 'autoscaling', 'horizontalpodautoscalers horizontalpodautoscalers/status'),
  rule('read', 'batch', 'jobs cronjobs cronjobs/status jobs/status'),
  rule(
    'read',
    'extensions',
    'daemonsets daemonsets/status deployments deployments/scale deployments/status ingresses ingresses/status replicasets replicasets/scale replicasets/status replicationcontrollers/scale networkpolicies'
  ),
  rule('read', 'policy', 'poddisruptionbudgets poddisruptionbudgets/status'),
  rule('read', 'networking.k8s.io', 'networkpolicies ingresses ingresses/status'),
  rule('read', 'resource.k8s.io', 'resourceclaims resourceclaims/status resourceclaimtemplates')
]

const admin = [
  rule('create', 'authorization.k8s.io', 'localsubjectaccessreviews'),
  rule('read write', 'rbac.authorization.k8s.io', 'roles rolebindings')
]

/**
 * The initial rules of the aggregated ClusterRoles, in the order in which the aggregation controller would write them.
 * `aggregatesTo` is the role that this one is aggregated into.
 */
export const aggregatedRoleRules: Readonly<
  Record<string, { readonly rules: readonly GatedRule[]; readonly aggregatesTo?: string }>
> = {
  view: { rules: view, aggregatesTo: 'edit' },
  edit: { rules: [...edit, ...view], aggregatesTo: 'admin' },
  admin: { rules: [...edit, ...view, ...admin] }
}

export const clusterRoleRules: RulesByRole = {
  'cluster-admin': [rule('*', '*', '*'), paths('*', '*')],
  'system:discovery': [paths('get', `${health} /version /version/ /openapi /openapi/* /api /api/* /apis /apis/*`)],
  'system:monitoring': [
    paths('get', `/metrics /metrics/slis ${health} /livez/* /readyz/* /healthz/*`),
    ...when('ComponentFlagz', paths('get', '/flagz')),
    ...when('ComponentStatusz', paths('get', '/statusz')),
    rule('get', 'core', 'nodes/metrics')
  ],
  'system:basic-user': [
    rule('create', 'authorization.k8s.io', 'selfsubjectaccessreviews selfsubjectrulesreviews'),
    rule('create', 'authentication.k8s.io', 'selfsubjectreviews')
  ],
  'system:public-info-viewer': [paths('get', `${health} /version /version/`)],
  'system:aggregate-to-admin': admin,
  'system:aggregate-to-edit': edit,
  'system:aggregate-to-view': view,
  'system:heapster': [rule('read', 'core', 'events pods nodes namespaces'), rule('read', 'extensions', 'deployments')],
  'system:node': node,
  'system:node-problem-detector': [rule('get', 'core', 'nodes'), rule('patch', 'core', 'nodes/status'), events],
  'system:node-bootstrapper': [rule('create read', certificates, requests)],
  'system:auth-delegator': reviews,
  'system:kube-aggregator': [rule('read', 'core', 'services endpoints')],
  'system:kube-controller-manager': controllerManager,
  'system:kube-dns': [rule('list watch', 'core', 'endpoints services')],
  'system:persistent-volume-provisioner': [
    rule('read create delete', 'core', 'persistentvolumes'),
    rule('read update', 'core', 'persistentvolumeclaims'),
    rule('read', 'storage.k8s.io', 'storageclasses'),
    rule('watch', 'core', 'events'),
    events
  ],
  [`${approvers}:${requests}:nodeclient`]: [rule('create', certificates, `${requests}/nodeclient`)],
  [`${approvers}:${requests}:selfnodeclient`]: [rule('create', certificates, `${requests}/selfnodeclient`)],
  'system:volume-scheduler': [
    rule('read update patch', 'core', 'persistentvolumes'),
    rule('read', 'storage.k8s.io', 'storageclasses'),
    rule('read update patch', 'core', 'persistentvolumeclaims')
  ],
  [`${approvers}:legacy-unknown-approver`]: [rule('approve', certificates, 'signers', 'kubernetes.io/legacy-unknown')],
  [`${approvers}:kubelet-serving-approver`]: [
    rule('approve', certificates, 'signers', 'kubernetes.io/kubelet-serving')
  ],
  [`${approvers}:kube-apiserver-client-approver`]: [
    rule('approve', certificates, 'signers', 'kubernetes.io/kube-apiserver-client')
  ],
  [`${approvers}:kube-apiserver-client-kubelet-approver`]: [
    rule('approve', certificates, 'signers', 'kubernetes.io/kube-apiserver-client-kubelet')
  ],
  'system:service-account-issuer-discovery': [
    paths(
      'get',
      '/.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/'
    )
  ],
  'system:kubelet-api-admin': [
    rule('read', 'core', 'nodes'),
    rule('proxy', 'core', 'nodes'),
    rule('*', 'core', 'nodes/proxy nodes/metrics nodes/stats nodes/log'),
    rule('*', 'core', 'nodes/pods nodes/healthz nodes/configz')
  ],
  'system:node-proxier': [
    rule('list watch', 'core', 'services endpoints'),
    rule('read', 'core', 'nodes'),
    events,
    rule('list watch', 'networking.k8s.io', 'servicecidrs'),
    rule('list watch', 'discovery.k8s.io', 'endpointslices')
  ],
  'system:cluster-trust-bundle-discovery': when(
    'ClusterTrustBundle',
    rule('read', certificates, 'clustertrustbundles')
  ),
  'system:kube-scheduler': scheduler
}

const leaderElectionRules = ['leases', 'leasecandidates'].map(resource =>
  rule('read create update', 'coordination.k8s.io', resource)
)

/** Namespaced roles, keyed by `NAMESPACE/NAME`. */
export const namespacedRoleRules: RulesByRole = {
  'kube-system/extension-apiserver-authentication-reader': [
    rule('read', 'core', 'configmaps', 'extension-apiserver-authentication')
  ],
  'kube-system/system:controller:bootstrap-signer': [rule('read', 'core', 'secrets')],
  'kube-system/system:controller:cloud-provider': [rule('create read', 'core', 'configmaps')],
  'kube-system/system:controller:token-cleaner': [rule('read delete', 'core', 'secrets'), events],
  'kube-system/system::leader-locking-kube-controller-manager': [
    ...before(
      '1.35',
      rule('watch', 'core', 'configmaps'),
      rule('get update', 'core', 'configmaps', 'kube-controller-manager')
    ),
    ...leaderElectionRules
  ],
  'kube-system/system::leader-locking-kube-scheduler': [
    ...before('1.35', rule('watch', 'core', 'configmaps'), rule('get update', 'core', 'configmaps', 'kube-scheduler')),
    ...leaderElectionRules
  ],
  'kube-public/system:controller:bootstrap-signer': [
    rule('read', 'core', 'configmaps'),
    rule('update', 'core', 'configmaps', 'cluster-info'),
    events
  ]
}
