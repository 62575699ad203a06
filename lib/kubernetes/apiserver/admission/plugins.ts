// Lists all admission plugins in upstream's order (pkg/kubeapiserver/options/plugins.go, AllOrderedPlugins). Add a new
// plugin on its own line above the last one, so that branches merge automatically (.gitattributes).

import { certificateApproval, certificateSigning } from './certificates/approval.js'
import { clusterTrustBundleAttest } from './certificates/attest.js'
import { podCertificateValidation } from './certificates/pod-certificate.js'
import { certificateRequester } from './certificates/requester.js'
import { certificateSignature } from './certificates/signature.js'
import { certificateSubjectRestriction } from './certificates/subject-restriction.js'
import type { AdmissionPlugin } from './plugin.js'
import { claimResize } from './plugins/claim-resize.js'
import { objectLifecycle } from './plugins/crd-lifecycle.js'
import { definitionNames } from './plugins/crd-names.js'
import { defaultIngressClass } from './plugins/default-ingress-class.js'
import { defaultStorageClass } from './plugins/default-storage-class.js'
import { defaultTolerationSeconds } from './plugins/default-toleration-seconds.js'
import { deviceAdmin } from './plugins/device-admin.js'
import { deviceStatus } from './plugins/device-status-permissions.js'
import { standIns } from './plugins/external-kubelet-restriction.js'
import { limitRanger } from './plugins/limit-ranger.js'
import { namespaceLifecycle } from './plugins/namespace-lifecycle.js'
import { nodeRestriction } from './plugins/node-restriction.js'
import { ownerReferences } from './plugins/owner-references.js'
import { podLimit } from './plugins/pod-limit.js'
import { nodeDeclaredFeatureValidator, podResizeValidator } from './plugins/pod-resize.js'
import { podTopologyLabels } from './plugins/pod-topology-labels.js'
import { priority } from './plugins/priority.js'
import { resourceQuota } from './plugins/resource-quota.js'
import { roleEscalation } from './plugins/role-escalation.js'
import { runtimeClass } from './plugins/runtime-class.js'
import { serviceAccount } from './plugins/service-account.js'
import { storageProtection } from './plugins/storage-protection.js'
import { taintNodesByCondition } from './plugins/taint-nodes.js'
import { podSecurity } from './pod-security/pod-security.js'
import { mutatingPolicies } from './policies/mutating.js'
import { policyTypes } from './policies/type-checking.js'
import { validatingPolicies } from './policies/validating.js'
import { serviceAllocation } from './services/allocation.js'
import { serviceEndpoints } from './services/delete-endpoints-with-service.js'
import { mutatingWebhooks } from './webhooks/mutating.js'
import { validatingWebhooks } from './webhooks/validating.js'

export const plugins: readonly AdmissionPlugin[] = [
  namespaceLifecycle,
  limitRanger,
  serviceAccount,
  nodeRestriction,
  standIns,
  taintNodesByCondition,
  podSecurity,
  priority,
  defaultTolerationSeconds,
  defaultStorageClass,
  storageProtection,
  ownerReferences,
  claimResize,
  runtimeClass,
  certificateSignature,
  podCertificateValidation,
  certificateApproval,
  certificateSigning,
  clusterTrustBundleAttest,
  certificateSubjectRestriction,
  defaultIngressClass,
  podTopologyLabels,
  nodeDeclaredFeatureValidator,
  podResizeValidator,
  mutatingPolicies,
  mutatingWebhooks,
  // The next three do work that upstream's registries do between mutating and validating admission.
  certificateRequester,
  deviceAdmin,
  deviceStatus,
  validatingPolicies,
  validatingWebhooks,
  definitionNames,
  policyTypes,
  objectLifecycle,
  roleEscalation,
  serviceAllocation,
  serviceEndpoints,
  podLimit,
  resourceQuota
]
