// Gates: the features of Kubernetes 1.34 that can be turned on and off here, a row each (upstream: pkg/features/kube_features.go).
//
// A gate opens fields, kinds, or how something behaves. A closed gate's fields are dropped from every kind that has them
// (kinds/gated-fields.ts). Code whose behaviour depends on a gate asks for it by name.

export interface Gate {
  readonly stage: 'alpha' | 'beta'
  /** Absent: it is off by default. */
  readonly isOn?: true
  /** `MODEL.FIELD`, without `io.k8s.api.` before it. */
  readonly fields?: readonly string[]
  /** It is open only if this version of a group is served, too, which is off by default. */
  readonly version?: string
}

const rows = {
  ContainerRestartRules: {
    stage: 'alpha',
    fields: [
      'core.v1.Container.restartPolicyRules',
      'core.v1.EphemeralContainer.restartPolicy',
      'core.v1.EphemeralContainer.restartPolicyRules'
    ]
  },
  ContainerStopSignals: { stage: 'alpha', fields: ['core.v1.Lifecycle.stopSignal'] },
  HPAConfigurableTolerance: { stage: 'alpha', fields: ['autoscaling.v2.HPAScalingRules.tolerance'] },
  HPAScaleToZero: { stage: 'alpha' },
  HostnameOverride: { stage: 'alpha', fields: ['core.v1.PodSpec.hostnameOverride'] },
  ImageVolume: { stage: 'beta' },
  JobManagedBy: { stage: 'beta', isOn: true, fields: ['batch.v1.JobSpec.managedBy'] },
  MaxUnavailableStatefulSet: { stage: 'alpha', fields: ['apps.v1.RollingUpdateStatefulSetStrategy.maxUnavailable'] },
  MutatingAdmissionPolicy: { stage: 'beta', version: 'admissionregistration.k8s.io/v1beta1' },
  PodLevelResources: { stage: 'beta', isOn: true, fields: ['core.v1.PodSpec.resources'] },
  PodTopologyLabelsAdmission: { stage: 'alpha' },
  ReduceDefaultCrashLoopBackOffDecay: { stage: 'alpha' }
} as const satisfies Readonly<Record<string, Gate>>

export type GateName = keyof typeof rows
export const gates: Readonly<Record<GateName, Gate>> = rows

/** Those that are open. */
export type Gates = ReadonlySet<GateName>

/** Fields of gates that are not built: nobody can open them. */
const closed: Readonly<Record<string, readonly string[]>> = {
  ClusterTrustBundleProjection: ['core.v1.VolumeProjection.clusterTrustBundle'],
  CoordinatedLeaderElection: ['coordination.v1.LeaseSpec.preferredHolder', 'coordination.v1.LeaseSpec.strategy'],
  DRAConsumableCapacity: [
    'resource.v1.Device.allowMultipleAllocations',
    'resource.v1.AllocatedDeviceStatus.shareID',
    'resource.v1.DeviceCapacity.requestPolicy',
    'resource.v1.DeviceConstraint.distinctAttribute',
    'resource.v1.DeviceRequestAllocationResult.consumedCapacity',
    'resource.v1.DeviceRequestAllocationResult.shareID',
    'resource.v1.DeviceSubRequest.capacity',
    'resource.v1.ExactDeviceRequest.capacity'
  ],
  DRADeviceBindingConditions: [
    'resource.v1.AllocationResult.allocationTimestamp',
    'resource.v1.DeviceRequestAllocationResult.bindingConditions',
    'resource.v1.DeviceRequestAllocationResult.bindingFailureConditions',
    'resource.v1.Device.bindingConditions',
    'resource.v1.Device.bindingFailureConditions',
    'resource.v1.Device.bindsToNode'
  ],
  DRADeviceTaints: ['resource.v1.Device.taints'],
  DRAExtendedResource: ['resource.v1.DeviceClassSpec.extendedResourceName', 'core.v1.PodStatus.extendedResourceClaimStatus'],
  DRAPartitionableDevices: [
    'resource.v1.Device.allNodes',
    'resource.v1.Device.consumesCounters',
    'resource.v1.Device.nodeName',
    'resource.v1.Device.nodeSelector',
    'resource.v1.ResourceSliceSpec.perDeviceNodeSelection',
    'resource.v1.ResourceSliceSpec.sharedCounters'
  ],
  DeploymentReplicaSetTerminatingReplicas: ['apps.v1.DeploymentStatus.terminatingReplicas', 'apps.v1.ReplicaSetStatus.terminatingReplicas'],
  EnvFiles: ['core.v1.EnvVarSource.fileKeyRef'],
  MutableCSINodeAllocatableCount: ['storage.v1.CSIDriverSpec.nodeAllocatableUpdatePeriodSeconds', 'storage.v1.VolumeError.errorCode'],
  PodCertificateRequest: ['core.v1.VolumeProjection.podCertificate'],
  ResourceHealthStatus: ['core.v1.ContainerStatus.allocatedResourcesStatus'],
  /** No gate: v1 has the field only for what older versions said. */
  topology: ['discovery.v1.Endpoint.deprecatedTopology']
}

const isName = (name: string): name is GateName => Object.hasOwn(rows, name)

export const gateNames: readonly GateName[] = Object.keys(rows).filter(isName)

/** As they are if nobody says anything. */
export const defaultGates: Gates = new Set(gateNames.filter(name => gates[name].isOn === true))

/** The gate of each gated field, by its model and name: `io.k8s.api.core.v1.PodSpec.hostnameOverride`. */
export const gatedFields: ReadonlyMap<string, string> = new Map(
  [...gateNames.map(name => [name, gates[name].fields ?? []] as const), ...Object.entries(closed)].flatMap(([gate, fields]) =>
    fields.map(field => [`io.k8s.api.${field}`, gate] as const)
  )
)
