// Supplements upstream's history of each feature gate with whether users can toggle the gate in kabuki, and which
// fields it enables.
//
// A gate that is not listed has the default of the cluster's version. The fields of a disabled gate are dropped from
// every kind that has them (see kinds/gated-fields.ts). Code that depends on a feature checks its gate by name, and
// never checks the version.

import type { GateName } from './gate-stage-lookup.js'
import { defaultVersion, type KubernetesVersion, kubernetesVersions } from './supported-versions.js'
import type { ungatedChanges } from './ungated-changes.js'

export interface Gate {
  /**
   * With `always`, the gate can be turned on and off wherever upstream allows that. With `off`, it can be turned off in
   * the versions that enable it by default without locking it, but cannot be turned on in other versions. If this is
   * absent, the gate cannot be toggled.
   */
  readonly switches?: 'always' | 'off'
  /** The fields that the gate enables, as `MODEL.FIELD` without the prefix `io.k8s.api.`. */
  readonly fields?: readonly string[]
  /**
   * Until the feature is stable, the gate is enabled only if this group version, which is off by default, is also
   * served.
   */
  readonly version?: string
}

/** Keep this table in alphabetical order. */
export const gates: Readonly<Partial<Record<GateName, Gate>>> = {
  AllowUnsafeMalformedObjectDeletion: { switches: 'off' },
  AtomicWriteVolumeUserFields: {
    fields: [
      'core.v1.ClusterTrustBundleProjection.user',
      'core.v1.ConfigMapVolumeSource.defaultUser',
      'core.v1.DownwardAPIVolumeFile.user',
      'core.v1.DownwardAPIVolumeSource.defaultUser',
      'core.v1.KeyToPath.user',
      'core.v1.PodCertificateProjection.user',
      'core.v1.ProjectedVolumeSource.defaultUser',
      'core.v1.SecretVolumeSource.defaultUser',
      'core.v1.ServiceAccountTokenProjection.user'
    ]
  },
  AuthorizePodWebsocketUpgradeCreatePermission: { switches: 'off' },
  CSIServiceAccountTokenSecrets: { switches: 'off', fields: ['storage.v1.CSIDriverSpec.serviceAccountTokenInSecrets'] },
  CSIVolumeHealth: {
    fields: [
      'core.v1.PersistentVolumeClaimStatus.healthStatus',
      'core.v1.PodStatus.volumeHealth',
      'storage.v1.CSINodeStatus.storageHealth'
    ]
  },
  ClearingNominatedNodeNameAfterBinding: { switches: 'off' },
  ClusterTrustBundle: { switches: 'off' },
  ClusterTrustBundleProjection: { switches: 'off', fields: ['core.v1.VolumeProjection.clusterTrustBundle'] },
  ComponentFlagz: { switches: 'off' },
  ComponentStatusz: { switches: 'off' },
  ConstrainedImpersonation: { switches: 'off' },
  ContainerRestartRules: {
    switches: 'always',
    fields: [
      'core.v1.Container.restartPolicyRules',
      'core.v1.EphemeralContainer.restartPolicy',
      'core.v1.EphemeralContainer.restartPolicyRules'
    ]
  },
  ContainerStopSignals: { switches: 'always', fields: ['core.v1.Lifecycle.stopSignal'] },
  CoordinatedLeaderElection: {
    fields: ['coordination.v1.LeaseSpec.preferredHolder', 'coordination.v1.LeaseSpec.strategy']
  },
  DRAConsumableCapacity: {
    switches: 'off',
    fields: [
      'resource.v1.Device.allowMultipleAllocations',
      'resource.v1.AllocatedDeviceStatus.shareID',
      'resource.v1.DeviceCapacity.requestPolicy',
      'resource.v1.DeviceConstraint.distinctAttribute',
      'resource.v1.DeviceRequestAllocationResult.consumedCapacity',
      'resource.v1.DeviceRequestAllocationResult.shareID',
      'resource.v1.DeviceSubRequest.capacity',
      'resource.v1.ExactDeviceRequest.capacity'
    ]
  },
  DRADerivedAttributes: {
    fields: ['resource.v1.DeviceSubRequest.derivedAttributes', 'resource.v1.ExactDeviceRequest.derivedAttributes']
  },
  DRADeviceBindingConditions: {
    switches: 'off',
    fields: [
      'resource.v1.AllocationResult.allocationTimestamp',
      'resource.v1.DeviceRequestAllocationResult.bindingConditions',
      'resource.v1.DeviceRequestAllocationResult.bindingFailureConditions',
      'resource.v1.Device.bindingConditions',
      'resource.v1.Device.bindingFailureConditions',
      'resource.v1.Device.bindsToNode'
    ]
  },
  DRADeviceCompatibilityGroups: { fields: ['resource.v1.DeviceCounterConsumption.compatibilityGroups'] },
  DRADeviceTaintRules: { switches: 'off' },
  DRADeviceTaints: { switches: 'off', fields: ['resource.v1.Device.taints'] },
  DRAExtendedResource: {
    switches: 'off',
    fields: ['resource.v1.DeviceClassSpec.extendedResourceName', 'core.v1.PodStatus.extendedResourceClaimStatus']
  },
  DRAListTypeAttributes: {
    fields: [
      'resource.v1.DeviceAttribute.bools',
      'resource.v1.DeviceAttribute.ints',
      'resource.v1.DeviceAttribute.strings',
      'resource.v1.DeviceAttribute.versions'
    ]
  },
  DRANodeAllocatableResources: {
    fields: [
      'core.v1.PodStatus.nodeAllocatableResourceClaimStatuses',
      'resource.v1.Device.nodeAllocatableResourceMappings',
      'resource.v1.Device.nodeAllocatableResources'
    ]
  },
  DRAOptionalNodeOperations: {
    fields: [
      'resource.v1.DeviceRequestAllocationResult.skipNodeOperations',
      'resource.v1.ResourceSliceSpec.skipNodeOperations'
    ]
  },
  DRAPartitionableDevices: {
    switches: 'off',
    fields: [
      'resource.v1.Device.allNodes',
      'resource.v1.Device.consumesCounters',
      'resource.v1.Device.nodeName',
      'resource.v1.Device.nodeSelector',
      'resource.v1.ResourceSliceSpec.perDeviceNodeSelection',
      'resource.v1.ResourceSliceSpec.sharedCounters'
    ]
  },
  DRAPartitionableDevicesType: { fields: ['resource.v1.ResourceSliceSpec.partitionTypeAttribute'] },
  DRAResourceClaimGranularStatusAuthorization: { switches: 'off' },
  DeploymentReplicaSetTerminatingReplicas: {
    switches: 'off',
    fields: ['apps.v1.DeploymentStatus.terminatingReplicas', 'apps.v1.ReplicaSetStatus.terminatingReplicas']
  },
  EmptyDirVolumeMode: { fields: ['core.v1.EmptyDirVolumeSource.mode'] },
  EnvFiles: { switches: 'off', fields: ['core.v1.EnvVarSource.fileKeyRef'] },
  EvictionRequestAPI: { fields: ['core.v1.PodSpec.evictionResponders'] },
  GRPCContainerProbeTLS: { fields: ['core.v1.GRPCAction.mode'] },
  GenericWorkload: { fields: ['core.v1.PodSpec.schedulingGroup', 'core.v1.PodSpec.workloadRef'] },
  H2CContainerProbe: { fields: ['core.v1.HTTPGetAction.protocol'] },
  HPAConfigurableTolerance: { switches: 'always', fields: ['autoscaling.v2.HPAScalingRules.tolerance'] },
  HPAGeneration: { switches: 'off' },
  HPAScaleToZero: { switches: 'always' },
  HostnameOverride: { switches: 'always', fields: ['core.v1.PodSpec.hostnameOverride'] },
  ImageVolume: { switches: 'always' },
  ImageVolumeWithDigest: { fields: ['core.v1.VolumeMountStatus.volumeStatus'] },
  InPlacePodLevelResourcesVerticalScaling: {
    switches: 'off',
    fields: ['core.v1.PodStatus.allocatedResources', 'core.v1.PodStatus.resources']
  },
  InPlacePodVerticalScalingInitContainers: { switches: 'off' },
  InPlacePodVerticalScalingSchedulerPreemption: { fields: ['core.v1.NodeSpec.podPreemptionPolicy'] },
  JobManagedBy: { switches: 'always', fields: ['batch.v1.JobSpec.managedBy'] },
  KubeletEnsureSecretPulledImages: { switches: 'off' },
  KubeletInUserNamespace: { fields: ['core.v1.NodeSystemInfo.runningInUserNamespace'] },
  ManifestBasedAdmissionControlConfig: { switches: 'off' },
  MaxUnavailableStatefulSet: {
    switches: 'always',
    fields: ['apps.v1.RollingUpdateStatefulSetStrategy.maxUnavailable']
  },
  MutableCSINodeAllocatableCount: {
    switches: 'off',
    fields: ['storage.v1.CSIDriverSpec.nodeAllocatableUpdatePeriodSeconds', 'storage.v1.VolumeError.errorCode']
  },
  MutablePodResourcesForSuspendedJobs: { switches: 'off' },
  MutableSchedulingDirectivesForSuspendedJobs: { switches: 'off' },
  MutatingAdmissionPolicy: { switches: 'always', version: 'admissionregistration.k8s.io/v1beta1' },
  NodeControllerLeaseCircuitBreaker: { switches: 'off' },
  NodeDeclaredFeatures: { fields: ['core.v1.NodeStatus.declaredFeatures'] },
  NominatedNodeNameForExpectation: { switches: 'off' },
  PersistentVolumeClaimUnusedSinceTime: { switches: 'off' },
  PodCertificateRequest: { switches: 'off', fields: ['core.v1.VolumeProjection.podCertificate'] },
  PodLevelResources: { switches: 'always', fields: ['core.v1.PodSpec.resources'] },
  PodLevelResourcesFixDefaulting: { switches: 'off' },
  PodLevelResourcesFixKubeletQOSClass: { switches: 'off' },
  PodTopologyLabelsAdmission: { switches: 'always' },
  ReduceDefaultCrashLoopBackOffDecay: { switches: 'always' },
  RelaxedServiceNameValidation: { switches: 'off' },
  ResourceHealthStatus: { switches: 'off', fields: ['core.v1.ContainerStatus.allocatedResourcesStatus'] },
  ResourceHealthStatusMessage: { switches: 'off', fields: ['core.v1.ResourceHealth.message'] },
  RestartAllContainersOnContainerExits: { switches: 'off' },
  SELinuxMount: { switches: 'off' },
  ServiceCIDRStatusFieldWiping: { switches: 'off' },
  StorageCapacityScoring: { switches: 'off' },
  StorageVersionMigrator: { switches: 'off' },
  VolumeBindMountOptions: { fields: ['core.v1.VolumeMount.bindMountOptions'] },
  VolumeLimitScaling: { switches: 'off', fields: ['storage.v1.CSIDriverSpec.preventPodSchedulingIfMissing'] },
  WorkloadWithJob: { fields: ['batch.v1.JobSpec.scheduling'] }
}

/**
 * A feature that a cluster may have: a gate, an ungated change, or a Kubernetes version, which stands for that version
 * or later. Only data tables should name a version. Other code checks for a gate or a change by name.
 */
export type Feature = GateName | keyof typeof ungatedChanges | KubernetesVersion

/** The features that a cluster has. */
export type Gates = ReadonlySet<Feature>

export const versionOf = (enabled: Gates): KubernetesVersion =>
  kubernetesVersions.findLast(version => enabled.has(version)) ?? defaultVersion

/** The gates that can be switched in some version. */
export const switchableGateNames = (Object.keys(gates) as GateName[]).filter(
  name => gates[name]?.switches !== undefined
)

/** Maps each gated field, such as `io.k8s.api.core.v1.PodSpec.hostnameOverride`, to its gate. */
export const gatedFields: ReadonlyMap<string, string> = new Map([
  ...Object.entries(gates).flatMap(([gate, { fields = [] }]) =>
    fields.map(field => [`io.k8s.api.${field}`, gate] as const)
  ),
  // No gate enables this field. It exists in v1 only to preserve data from older API versions.
  ['io.k8s.api.discovery.v1.Endpoint.deprecatedTopology', 'topology']
])
