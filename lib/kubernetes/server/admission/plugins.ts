// Plugins: all admission plugins, in upstream's order (pkg/kubeapiserver/options/plugins.go, AllOrderedPlugins). A new one is one line
// here, above the last, so that lines of several branches merge by themselves (.gitattributes).

import { definitionNames } from '../custom/definition-names.js'
import { objectLifecycle } from '../custom/object-lifecycle.js'
import { certificateApproval, certificateSigning } from './certificate-approval.js'
import { certificateRequester } from './certificate-requester.js'
import { certificateSignature } from './certificate-signature.js'
import { certificateSubjectRestriction } from './certificate-subject-restriction.js'
import { claimResize } from './claim-resize.js'
import { defaultIngressClass } from './default-ingress-class.js'
import { defaultStorageClass } from './default-storage-class.js'
import { defaultTolerationSeconds } from './default-toleration-seconds.js'
import { deviceAdmin } from './device-admin.js'
import { limitRanger } from './limit-ranger.js'
import { namespaceLifecycle } from './namespace-lifecycle.js'
import { nodeRestriction } from './node-restriction.js'
import { ownerReferences } from './owner-references.js'
import type { Plugin } from './plugin.js'
import { podSecurity } from './pod-security/pod-security.js'
import { podTopologyLabels } from './pod-topology-labels.js'
import { mutatingPolicies } from './policies/mutating.js'
import { policyTypes } from './policies/type-checking.js'
import { validatingPolicies } from './policies/validating.js'
import { priority } from './priority.js'
import { resourceQuota } from './resource-quota.js'
import { roleEscalation } from './role-escalation.js'
import { runtimeClass } from './runtime-class.js'
import { serviceAccount } from './service-account.js'
import { serviceAllocation } from './service-allocation.js'
import { serviceEndpoints } from './service-endpoints.js'
import { storageProtection } from './storage-protection.js'
import { taintNodesByCondition } from './taint-nodes.js'
import { mutatingWebhooks } from './webhooks/mutating.js'
import { validatingWebhooks } from './webhooks/validating.js'

export const plugins: readonly Plugin[] = [
  namespaceLifecycle,
  limitRanger,
  serviceAccount,
  nodeRestriction,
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
  certificateApproval,
  certificateSigning,
  certificateSubjectRestriction,
  defaultIngressClass,
  podTopologyLabels,
  mutatingPolicies,
  mutatingWebhooks,
  // What upstream's registries do, between mutating and validating admission.
  certificateRequester,
  deviceAdmin,
  validatingPolicies,
  validatingWebhooks,
  definitionNames,
  policyTypes,
  objectLifecycle,
  roleEscalation,
  serviceAllocation,
  serviceEndpoints,
  deviceAdmin,
  resourceQuota
]
