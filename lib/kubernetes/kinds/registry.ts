// The registry of all built-in kinds. To add a kind, write its file and add one line here.

import { memoizeByObject } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import { mutatingAdmissionPolicyKind } from './admissionregistration/mutating-admission-policy.js'
import { mutatingAdmissionPolicyBindingKind } from './admissionregistration/mutating-admission-policy-binding.js'
import { mutatingWebhookConfigurationKind } from './admissionregistration/mutating-webhook-configuration.js'
import { validatingAdmissionPolicyKind } from './admissionregistration/validating-admission-policy.js'
import { validatingAdmissionPolicyBindingKind } from './admissionregistration/validating-admission-policy-binding.js'
import { validatingWebhookConfigurationKind } from './admissionregistration/validating-webhook-configuration.js'
import { customResourceDefinitionKind } from './apiextensions/custom-resource-definition.js'
import { apiServiceKind } from './apiregistration/api-service.js'
import { controllerRevisionKind } from './apps/controller-revision.js'
import { daemonSetKind } from './apps/daemon-set.js'
import { deploymentKind } from './apps/deployment.js'
import { replicaSetKind } from './apps/replica-set.js'
import { statefulSetKind } from './apps/stateful-set.js'
import { horizontalPodAutoscalerKind } from './autoscaling/horizontal-pod-autoscaler.js'
import { horizontalPodAutoscalerV1Kind } from './autoscaling/horizontal-pod-autoscaler-v1.js'
import { cronJobKind } from './batch/cron-job.js'
import { jobKind } from './batch/job.js'
import { withGates } from './bind-kind-to-feature-gates.js'
import { certificateSigningRequestKind } from './certificates/certificate-signing-request.js'
import { clusterTrustBundleKind } from './certificates/cluster-trust-bundle.js'
import { podCertificateRequestKind } from './certificates/pod-certificate-request.js'
import { leaseKind } from './coordination/lease.js'
import { componentStatusKind } from './core/component-status.js'
import { configMapKind } from './core/config-map.js'
import { endpointsKind } from './core/endpoints.js'
import { eventKind } from './core/event.js'
import { limitRangeKind } from './core/limit-range.js'
import { namespaceKind } from './core/namespace.js'
import { nodeKind } from './core/node.js'
import { persistentVolumeKind } from './core/persistent-volume.js'
import { persistentVolumeClaimKind } from './core/persistent-volume-claim.js'
import { podKind } from './core/pod.js'
import { podTemplateKind } from './core/pod-template.js'
import { replicationControllerKind } from './core/replication-controller.js'
import { resourceQuotaKind } from './core/resource-quota.js'
import { secretKind } from './core/secret.js'
import { serviceKind } from './core/service.js'
import { serviceAccountKind } from './core/service-account.js'
import { endpointSliceKind } from './discovery/endpoint-slice.js'
import { eventsEventKind } from './events/event.js'
import { flowSchemaKind } from './flowcontrol/flow-schema.js'
import { priorityLevelConfigurationKind } from './flowcontrol/priority-level-configuration.js'
import type { Kind } from './kind.js'
import { ingressKind } from './networking/ingress.js'
import { ingressClassKind } from './networking/ingress-class.js'
import { ipAddressKind } from './networking/ip-address.js'
import { networkPolicyKind } from './networking/network-policy.js'
import { serviceCIDRKind } from './networking/service-cidr.js'
import { runtimeClassKind } from './node/runtime-class.js'
import { podDisruptionBudgetKind } from './policy/pod-disruption-budget.js'
import { clusterRoleKind } from './rbac/cluster-role.js'
import { clusterRoleBindingKind } from './rbac/cluster-role-binding.js'
import { roleKind } from './rbac/role.js'
import { roleBindingKind } from './rbac/role-binding.js'
import { deviceClassKind } from './resource/device-class.js'
import { deviceTaintRuleKind } from './resource/device-taint-rule.js'
import { resourceClaimKind } from './resource/resource-claim.js'
import { resourceClaimTemplateKind } from './resource/resource-claim-template.js'
import { resourceSliceKind } from './resource/resource-slice.js'
import { priorityClassKind } from './scheduling/priority-class.js'
import { csiDriverKind } from './storage/csi-driver.js'
import { csiNodeKind } from './storage/csi-node.js'
import { csiStorageCapacityKind } from './storage/csi-storage-capacity.js'
import { storageClassKind } from './storage/storage-class.js'
import { volumeAttachmentKind } from './storage/volume-attachment.js'
import { volumeAttributesClassKind } from './storage/volume-attributes-class.js'
import { storageVersionMigrationKind } from './storagemigration/storage-version-migration.js'

// Add a new line above the last entry, so that additions from several branches merge automatically (see
// .gitattributes). Treating a `Kind<Pod>` as a `Kind` is safe because its functions only ever receive objects of their
// own kind.
const served: readonly Kind[] = [
  configMapKind,
  endpointsKind,
  eventKind,
  namespaceKind,
  nodeKind,
  podKind,
  secretKind,
  serviceAccountKind,
  serviceKind,
  controllerRevisionKind,
  deploymentKind,
  replicaSetKind,
  leaseKind,
  endpointSliceKind,
  daemonSetKind,
  statefulSetKind,
  persistentVolumeKind,
  persistentVolumeClaimKind,
  podTemplateKind,
  replicationControllerKind,
  cronJobKind,
  jobKind,
  ingressKind,
  ingressClassKind,
  ipAddressKind,
  networkPolicyKind,
  serviceCIDRKind,
  csiDriverKind,
  csiNodeKind,
  csiStorageCapacityKind,
  storageClassKind,
  volumeAttachmentKind,
  volumeAttributesClassKind,
  horizontalPodAutoscalerKind,
  horizontalPodAutoscalerV1Kind,
  limitRangeKind,
  resourceQuotaKind,
  runtimeClassKind,
  podDisruptionBudgetKind,
  priorityClassKind,
  mutatingAdmissionPolicyKind,
  mutatingAdmissionPolicyBindingKind,
  mutatingWebhookConfigurationKind,
  validatingAdmissionPolicyKind,
  validatingAdmissionPolicyBindingKind,
  validatingWebhookConfigurationKind,
  apiServiceKind,
  certificateSigningRequestKind,
  clusterTrustBundleKind,
  podCertificateRequestKind,
  storageVersionMigrationKind,
  flowSchemaKind,
  priorityLevelConfigurationKind,
  componentStatusKind,
  deviceClassKind,
  deviceTaintRuleKind,
  resourceClaimKind,
  resourceClaimTemplateKind,
  resourceSliceKind,
  customResourceDefinitionKind,
  clusterRoleKind,
  clusterRoleBindingKind,
  roleKind,
  roleBindingKind,
  eventsEventKind
]

const sortKeyOf = ({ group, plural }: Kind): string => `${group} ${plural}`

/** The kinds of all versions, in discovery order: by group, then by name. */
export const allKinds: readonly Kind[] = served.toSorted((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1))

/** The kinds that every cluster serves, regardless of feature gates. */
export const kinds: readonly Kind[] = allKinds.filter(({ gate }) => gate === undefined)

/**
 * Returns the kinds that are served with these gates, each bound to the gates. Kinds are immutable, so callers share
 * them.
 */
export const kindsForGates = memoizeByObject(bindServedKinds)

function bindServedKinds(gates: Gates): readonly Kind[] {
  const boundKinds = new Map<Kind, Kind>()
  const bindGates = (kind: Kind): Kind => {
    return boundKinds.getOrInsertComputed(kind, () => ({
      ...withGates(kind, gates),
      ...(kind.viewOf && { viewOf: { ...kind.viewOf, kind: bindGates(kind.viewOf.kind) } })
    }))
  }
  return allKinds.filter(({ gate }) => gate === undefined || gates.has(gate)).map(bindGates)
}
