// Lists the permissions of each controller in kube-controller-manager, as in upstream's
// plugin/pkg/auth/authorizer/rbac/bootstrappolicy/controller_policy.go. Each entry becomes a ClusterRole
// `system:controller:NAME`, bound to the service account NAME in kube-system.

import { before, events, type RulesByRole, rule, when } from './rule-builders.js'

const discovery = 'discovery.k8s.io'
const certificates = 'certificates.k8s.io'
const networking = 'networking.k8s.io'
const admission = 'admissionregistration.k8s.io'

export const controllerRoleRules: RulesByRole = {
  'attachdetach-controller': [
    rule('list watch', 'core', 'persistentvolumes persistentvolumeclaims'),
    rule('read', 'core', 'nodes'),
    rule('patch update', 'core', 'nodes/status'),
    rule('list watch', 'core', 'pods'),
    events,
    rule('read create delete', 'storage.k8s.io', 'volumeattachments'),
    rule('read', 'storage.k8s.io', 'csidrivers'),
    rule('read', 'storage.k8s.io', 'csinodes')
  ],
  'clusterrole-aggregation-controller': [
    rule('escalate read update patch', 'rbac.authorization.k8s.io', 'clusterroles')
  ],
  'cronjob-controller': [
    rule('read update', 'batch', 'cronjobs'),
    rule('read create update delete patch', 'batch', 'jobs'),
    rule('update', 'batch', 'cronjobs/status'),
    rule('update', 'batch', 'cronjobs/finalizers'),
    rule('list watch delete', 'core', 'pods'),
    events
  ],
  'daemon-set-controller': [
    rule('read', 'apps extensions', 'daemonsets'),
    rule('update', 'apps extensions', 'daemonsets/status'),
    rule('update', 'apps extensions', 'daemonsets/finalizers'),
    rule('list watch', 'core', 'nodes'),
    rule('list watch create delete patch', 'core', 'pods'),
    rule('create', 'core', 'pods/binding'),
    rule('read create delete update patch', 'apps', 'controllerrevisions'),
    events
  ],
  'deployment-controller': [
    rule('read update', 'apps extensions', 'deployments'),
    rule('update', 'apps extensions', 'deployments/status'),
    rule('update', 'apps extensions', 'deployments/finalizers'),
    rule('read create update patch delete', 'apps extensions', 'replicasets'),
    rule('read update', 'core', 'pods'),
    events
  ],
  'disruption-controller': [
    rule('read', 'apps extensions', 'deployments'),
    rule('read', 'apps extensions', 'replicasets'),
    rule('read', 'core', 'replicationcontrollers'),
    rule('read', 'policy', 'poddisruptionbudgets'),
    rule('read', 'apps', 'statefulsets'),
    rule('update', 'policy', 'poddisruptionbudgets/status'),
    rule('patch update', 'core', 'pods/status'),
    rule('get', '*', '*/scale'),
    events
  ],
  'endpoint-controller': [
    rule('read', 'core', 'services pods'),
    rule('read create update delete', 'core', 'endpoints'),
    rule('create', 'core', 'endpoints/restricted'),
    events
  ],
  'endpointslice-controller': [
    rule('read', 'core', 'services pods nodes'),
    rule('update', 'core', 'services/finalizers'),
    rule('read create update delete', discovery, 'endpointslices'),
    events
  ],
  'endpointslicemirroring-controller': [
    rule('read', 'core', 'services endpoints'),
    rule('update', 'core', 'services/finalizers'),
    rule('update', 'core', 'endpoints/finalizers'),
    rule('read create update delete', discovery, 'endpointslices'),
    events
  ],
  'expand-controller': [
    rule('read update patch', 'core', 'persistentvolumes'),
    rule('update patch', 'core', 'persistentvolumeclaims/status'),
    rule('read', 'core', 'persistentvolumeclaims'),
    events,
    ...before('1.36', rule('get', 'core', 'services'))
  ],
  'ephemeral-volume-controller': [
    rule('read', 'core', 'pods'),
    rule('update', 'core', 'pods/finalizers'),
    rule('read create', 'core', 'persistentvolumeclaims'),
    events
  ],
  'resource-claim-controller': [
    rule('read', 'core', 'pods'),
    rule('update', 'core', 'pods/finalizers'),
    rule('read create delete', 'resource.k8s.io', 'resourceclaims'),
    rule('update patch', 'resource.k8s.io', 'resourceclaims resourceclaims/status'),
    rule('update patch', 'core', 'pods/status'),
    events,
    ...when(
      'DRAResourceClaimGranularStatusAuthorization',
      rule('update patch', 'resource.k8s.io', 'resourceclaims/binding')
    )
  ],
  'device-taint-eviction-controller': [
    ...when(
      'DRADeviceTaints',
      rule('read delete', 'core', 'pods'),
      rule('update patch', 'core', 'pods/status'),
      rule('read', 'resource.k8s.io', 'resourceclaims resourceslices deviceclasses'),
      events
    ),
    ...when(
      'DRADeviceTaintRules',
      rule('update patch', 'resource.k8s.io', 'devicetaintrules/status'),
      rule('read', 'resource.k8s.io', 'devicetaintrules')
    )
  ],
  'generic-garbage-collector': [rule('read patch update delete', '*', '*'), events],
  'horizontal-pod-autoscaler': [
    rule('read', 'autoscaling', 'horizontalpodautoscalers'),
    rule('update', 'autoscaling', 'horizontalpodautoscalers/status'),
    rule('get update', '*', '*/scale'),
    rule('list watch', 'core', 'pods'),
    rule('list watch', 'metrics.k8s.io', 'pods'),
    rule('read', 'custom.metrics.k8s.io', '*'),
    rule('read', 'external.metrics.k8s.io', '*'),
    events
  ],
  'job-controller': [
    rule('read update patch', 'batch', 'jobs'),
    rule('update', 'batch', 'jobs/status'),
    rule('update', 'batch', 'jobs/finalizers'),
    rule('list watch create delete patch', 'core', 'pods'),
    events
  ],
  'namespace-controller': [
    rule('read delete', 'core', 'namespaces'),
    rule('update', 'core', 'namespaces/finalize namespaces/status'),
    rule('read delete deletecollection', '*', '*')
  ],
  'node-controller': [
    rule('read update delete patch', 'core', 'nodes'),
    rule('patch update', 'core', 'nodes/status'),
    rule('patch update', 'core', 'pods/status'),
    rule('read delete', 'core', 'pods'),
    ...when('1.37', rule('read', 'coordination.k8s.io', 'leases')),
    events
  ],
  'persistent-volume-binder': [
    rule('read update create delete', 'core', 'persistentvolumes'),
    rule('update', 'core', 'persistentvolumes/status'),
    rule('read update', 'core', 'persistentvolumeclaims'),
    rule('update', 'core', 'persistentvolumeclaims/status'),
    rule('read create delete', 'core', 'pods'),
    rule('read', 'storage.k8s.io', 'storageclasses'),
    rule('list watch', 'core', 'nodes'),
    events,
    rule('watch', 'core', 'events'),
    ...before('1.36', rule('get', 'core', 'services'))
  ],
  'pod-garbage-collector': [
    rule('list watch delete', 'core', 'pods'),
    rule('read', 'core', 'nodes'),
    rule('patch', 'core', 'pods/status')
  ],
  'replicaset-controller': [
    rule('read update', 'apps extensions', 'replicasets'),
    rule('update', 'apps extensions', 'replicasets/status'),
    rule('update', 'apps extensions', 'replicasets/finalizers'),
    rule('list watch patch create delete', 'core', 'pods'),
    events
  ],
  'replication-controller': [
    rule('read update', 'core', 'replicationcontrollers'),
    rule('update', 'core', 'replicationcontrollers/status'),
    rule('update', 'core', 'replicationcontrollers/finalizers'),
    rule('list watch patch create delete', 'core', 'pods'),
    events
  ],
  'resourcequota-controller': [rule('list watch', '*', '*'), rule('update', 'core', 'resourcequotas/status'), events],
  'route-controller': [rule('list watch', 'core', 'nodes'), rule('patch', 'core', 'nodes/status'), events],
  'service-account-controller': [rule('create', 'core', 'serviceaccounts'), events],
  'service-controller': [
    rule('read', 'core', 'services'),
    rule('patch update', 'core', 'services/status'),
    rule('list watch', 'core', 'nodes'),
    events
  ],
  'service-cidrs-controller': [
    rule('read patch update', networking, 'servicecidrs'),
    rule('patch update', networking, 'servicecidrs/finalizers'),
    rule('patch update', networking, 'servicecidrs/status'),
    rule('read', networking, 'ipaddresses'),
    events
  ],
  'statefulset-controller': [
    rule('list watch', 'core', 'pods'),
    rule('read', 'apps', 'statefulsets'),
    rule('update', 'apps', 'statefulsets/status'),
    rule('update', 'apps', 'statefulsets/finalizers'),
    rule('get create delete update patch', 'core', 'pods'),
    rule('read create delete update patch', 'apps', 'controllerrevisions'),
    rule('read create', 'core', 'persistentvolumeclaims'),
    rule('update delete', 'core', 'persistentvolumeclaims'),
    rule('update', 'core', 'pods/finalizers'),
    events
  ],
  'ttl-controller': [rule('update patch list watch', 'core', 'nodes'), events],
  'certificate-controller': [
    rule('read delete', certificates, 'certificatesigningrequests'),
    rule('update', certificates, 'certificatesigningrequests/status certificatesigningrequests/approval'),
    rule('approve', certificates, 'signers', 'kubernetes.io/kube-apiserver-client-kubelet'),
    rule(
      'sign',
      certificates,
      'signers',
      'kubernetes.io/legacy-unknown kubernetes.io/kube-apiserver-client kubernetes.io/kube-apiserver-client-kubelet kubernetes.io/kubelet-serving'
    ),
    rule('create', 'authorization.k8s.io', 'subjectaccessreviews'),
    events
  ],
  podcertificaterequestcleaner: when(
    'PodCertificateRequest',
    rule('read delete', certificates, 'podcertificaterequests')
  ),
  'kube-apiserver-serving-clustertrustbundle-publisher': when(
    'ClusterTrustBundle',
    rule('attest', certificates, 'signers', 'kubernetes.io/kube-apiserver-serving'),
    rule('create update delete list watch', certificates, 'clustertrustbundles'),
    events
  ),
  'storage-version-migrator-controller': when(
    'StorageVersionMigrator',
    rule('list patch', '*', '*'),
    rule('get', 'apiextensions.k8s.io', 'customresourcedefinitions'),
    rule('patch', 'apiextensions.k8s.io', 'customresourcedefinitions/status'),
    rule('update', 'storagemigration.k8s.io', 'storageversionmigrations/status')
  ),
  'pvc-protection-controller': [
    rule('read update', 'core', 'persistentvolumeclaims'),
    ...when('1.36', rule('update', 'core', 'persistentvolumeclaims/status')),
    rule('read', 'core', 'pods'),
    events
  ],
  'pv-protection-controller': [rule('read update', 'core', 'persistentvolumes'), events],
  'volumeattributesclass-protection-controller': [
    rule('read', 'core', 'persistentvolumeclaims'),
    rule('read', 'core', 'persistentvolumes'),
    rule('read update', 'storage.k8s.io', 'volumeattributesclasses'),
    events
  ],
  'ttl-after-finished-controller': [rule('read delete', 'batch', 'jobs'), events],
  'root-ca-cert-publisher': [rule('create update', 'core', 'configmaps'), events],
  'validatingadmissionpolicy-status-controller': [
    rule('read', admission, 'validatingadmissionpolicies'),
    rule('get patch update', admission, 'validatingadmissionpolicies/status'),
    events
  ],
  'legacy-service-account-token-cleaner': [
    rule('get', 'core', 'configmaps', 'kube-apiserver-legacy-service-account-token-tracking'),
    rule('patch delete', 'core', 'secrets')
  ],
  'selinux-warning-controller': [
    events,
    rule('read', 'core', 'persistentvolumes'),
    rule('read', 'core', 'persistentvolumeclaims'),
    rule('read', 'core', 'pods'),
    rule('read', 'storage.k8s.io', 'csidrivers')
  ]
}
