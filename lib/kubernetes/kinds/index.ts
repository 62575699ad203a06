// Defines the types, defaults, validation and table columns of every kind that the API serves. The module is pure. To
// add a kind, write one file and add one line to `registry.ts`.

export { apiVersionOf } from '../object/index.js'
export type { MatchCondition, NamedRule as MatchRule } from './admissionregistration/match-rules.js'
export {
  type MutatingAdmissionPolicy,
  mutatingAdmissionPolicyKind
} from './admissionregistration/mutating-admission-policy.js'
export {
  type MutatingAdmissionPolicyBinding,
  mutatingAdmissionPolicyBindingKind
} from './admissionregistration/mutating-admission-policy-binding.js'
export {
  type MutatingWebhook,
  mutatingWebhookConfigurationKind
} from './admissionregistration/mutating-webhook-configuration.js'
export type { ParamRef } from './admissionregistration/policy-binding.js'
export {
  type ValidatingAdmissionPolicy,
  validatingAdmissionPolicyKind
} from './admissionregistration/validating-admission-policy.js'
export {
  type ValidatingAdmissionPolicyBinding,
  validatingAdmissionPolicyBindingKind
} from './admissionregistration/validating-admission-policy-binding.js'
export { validatingWebhookConfigurationKind } from './admissionregistration/validating-webhook-configuration.js'
export type { Webhook, WebhookConfiguration } from './admissionregistration/webhooks.js'
export { updateAcceptedNames } from './apiextensions/accepted-names.js'
export {
  type CustomResourceDefinition,
  cleanupFinalizer,
  isServed,
  servedVersions,
  withCondition
} from './apiextensions/crd-model.js'
export { customResourceDefinitionKind } from './apiextensions/custom-resource-definition.js'
export { customKinds } from './apiextensions/custom-resources/custom-kind.js'
export { updateApprovalCondition } from './apiextensions/protected-group-approval.js'
export { type ApiService, type ApiServiceSpec, apiServiceKind } from './apiregistration/api-service.js'
export type { ControllerRevision } from './apps/controller-revision.js'
export type { DaemonSet, DaemonSetStatus } from './apps/daemon-set.js'
export { type Deployment, type DeploymentStatus, deploymentKind } from './apps/deployment.js'
export { type ReplicaSet, type ReplicaSetStatus, replicaSetKind } from './apps/replica-set.js'
export type { StatefulSet, StatefulSetStatus } from './apps/stateful-set.js'
export type {
  HorizontalPodAutoscaler,
  MetricAmount,
  MetricName,
  MetricSpec,
  MetricStatus,
  ScaleTarget,
  ScalingRules
} from './autoscaling/horizontal-pod-autoscaler.js'
export { type Scale, scaleTable } from './autoscaling/scale.js'
export type { CronJob } from './batch/cron-job.js'
export { type CronSchedule, parseSchedule } from './batch/cron-schedule.js'
export type { Job, JobSpec, JobStatus, PodFailurePolicyRule } from './batch/job.js'
export {
  type CertificateSigningRequest,
  certificateSigningRequestKind
} from './certificates/certificate-signing-request.js'
export type { ClusterTrustBundle } from './certificates/cluster-trust-bundle.js'
export { validateIssuedCertificate } from './certificates/issued-certificate-validation.js'
export { parseCertificateRequest } from './certificates/pkcs10.js'
export { type PodCertificateRequest, podCertificateRequestKind } from './certificates/pod-certificate-request.js'
export { parseCertificate } from './certificates/x509.js'
export { type Lease, type LeaseSpec, leaseKind } from './coordination/lease.js'
export { type ComponentStatus, componentStatusKind } from './core/component-status.js'
export { type ConfigMap, configMapKind } from './core/config-map.js'
export { type EndpointAddress, type EndpointSubset, type Endpoints, endpointsKind } from './core/endpoints.js'
export { type Event, eventKind } from './core/event.js'
export { type LimitRange, type LimitRangeItem, limitRangeKind } from './core/limit-range.js'
export { type Namespace, namespaceKind } from './core/namespace.js'
export { type Node, type NodeSpec, type NodeStatus, nodeKind, type Taint } from './core/node.js'
export { type PersistentVolume, persistentVolumeKind, type SecretReference } from './core/persistent-volume.js'
export { type PersistentVolumeClaim, storageClassNameOf } from './core/persistent-volume-claim.js'
export { podKind } from './core/pod.js'
export { validateBinding, validateBoundAnnotations } from './core/pod-binding-validation.js'
export { defaultTolerations } from './core/pod-defaults.js'
export type * from './core/pod-spec-interfaces.js'
export type * from './core/pod-status-interfaces.js'
export type { ReplicationController } from './core/replication-controller.js'
export { type ResourceQuota, resourceQuotaKind } from './core/resource-quota.js'
export { mayRestartAll, restartsAll, shouldRestart } from './core/restart-policy.js'
export { type Secret, secretKind } from './core/secret.js'
export { clusterDomain, type LoadBalancerStatus, type Service, type ServicePort, serviceKind } from './core/service.js'
export { type ServiceAccount, serviceAccountKind } from './core/service-account.js'
export { initIpFamilies } from './core/service-ip-families.js'
export { defineKind, statusSubresource } from './define-kind.js'
export { type Endpoint, type EndpointPort, type EndpointSlice, endpointSliceKind } from './discovery/endpoint-slice.js'
export { eventsEventKind, toCoreEvent, toEventsEvent } from './events/event.js'
export { FieldValidator } from './field-validator.js'
export { type FlowSchema, flowSchemaKind, type PolicyRules } from './flowcontrol/flow-schema.js'
export {
  type PriorityLevelConfiguration,
  priorityLevelConfigurationKind
} from './flowcontrol/priority-level-configuration.js'
export { dropGatedFields } from './gated-fields.js'
export type { Kind, KindView, Subresource, SubresourceStrategy, TerminationStrategy, Verb } from './kind.js'
export type { Ingress } from './networking/ingress.js'
export type { IngressClass } from './networking/ingress-class.js'
export { ingressClassKind } from './networking/ingress-class.js'
export { type IPAddress, ipAddressKind } from './networking/ip-address.js'
export type { NetworkPolicy } from './networking/network-policy.js'
export { type ServiceCIDR, serviceCIDRKind } from './networking/service-cidr.js'
export { type RuntimeClass, runtimeClassKind } from './node/runtime-class.js'
export {
  type PodDisruptionBudget,
  type PodDisruptionBudgetStatus,
  podDisruptionBudgetKind
} from './policy/pod-disruption-budget.js'
export {
  beforeCreate,
  beforeStatusUpdate,
  beforeSubresourceUpdate,
  beforeUpdate,
  selectableFields,
  toScale,
  type UpdateValidationOptions,
  validateScale,
  warningsOf,
  wipeSystemFields
} from './prepare-and-validate-writes.js'
export type { Binding, RoleRef, Subject } from './rbac/binding.js'
export { type ClusterRole, clusterRoleKind } from './rbac/cluster-role.js'
export { clusterRoleBindingKind } from './rbac/cluster-role-binding.js'
export { type PolicyRule, rbacGroup } from './rbac/policy-rule.js'
export { type Role, roleKind } from './rbac/role.js'
export { roleBindingKind } from './rbac/role-binding.js'
export { kinds, kindsForGates } from './registry.js'
export type { DeviceRequest, DeviceToleration, ExactRequest } from './resource/device-claim.js'
export { type DeviceClass, deviceClassKind } from './resource/device-class.js'
export type { Counters, DeviceTaint, RequestPolicy } from './resource/device-feature-validation.js'
export type { DeviceTaintRule } from './resource/device-taint-rule.js'
export type { AllocatedDevice, DeviceAllocation, ResourceClaim } from './resource/resource-claim.js'
export type { ResourceClaimTemplate } from './resource/resource-claim-template.js'
export type { Device, DeviceNodeSelection, ResourceSlice } from './resource/resource-slice.js'
export {
  defaultPreemptionPolicy,
  type PriorityClass,
  priorityClassKind,
  systemPriorityClasses
} from './scheduling/priority-class.js'
export type { CSIDriver } from './storage/csi-driver.js'
export type { CSINode, CSINodeDriver } from './storage/csi-node.js'
export type { CSIStorageCapacity } from './storage/csi-storage-capacity.js'
export {
  faultyStorageClass,
  type StorageClass,
  standardStorageClass,
  storageClassKind
} from './storage/storage-class.js'
export type { VolumeAttachment } from './storage/volume-attachment.js'
export type { VolumeAttributesClass } from './storage/volume-attributes-class.js'
export type { StorageVersionMigration } from './storagemigration/storage-version-migration.js'
export { checkDomainPath } from './validation.js'
