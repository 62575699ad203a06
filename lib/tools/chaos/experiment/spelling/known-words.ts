// Lists the words that kabuki's components write into fields for which the API declares no enumeration. A good run
// lacks many of them, such as CrashLoopBackOff, and a condition may require just that.

import { getOwn } from '../../../../runtime/std/index.js'

const wordsOf = (text: string): readonly string[] => text.trim().split(/\s+/)

const conditionTypesByKind: Readonly<Record<string, readonly string[]>> = {
  APIService: ['Available'],
  CertificateSigningRequest: wordsOf('Approved Denied Failed'),
  CustomResourceDefinition: wordsOf('Established NamesAccepted Terminating'),
  Deployment: wordsOf('Available Progressing ReplicaFailure'),
  HorizontalPodAutoscaler: wordsOf('AbleToScale ScalingActive ScalingLimited'),
  Job: wordsOf('Complete Failed FailureTarget SuccessCriteriaMet Suspended'),
  Namespace: wordsOf(`
    NamespaceContentRemaining NamespaceDeletionContentFailure NamespaceDeletionDiscoveryFailure
    NamespaceDeletionGroupVersionParsingFailure NamespaceFinalizersRemaining`),
  Node: wordsOf('DiskPressure MemoryPressure NetworkUnavailable PIDPressure Ready'),
  PersistentVolumeClaim: wordsOf('FileSystemResizePending Resizing'),
  Pod: wordsOf(`
    ContainersReady DisruptionTarget Initialized PodReadyToStartContainers PodResizeInProgress PodResizePending
    PodScheduled Ready`),
  PodDisruptionBudget: ['DisruptionAllowed'],
  ReplicaSet: ['ReplicaFailure'],
  ReplicationController: ['ReplicaFailure']
}

/** These are the reasons of Events, conditions, pods and containers. */
const reasons = wordsOf(`
  AmbiguousSelector BackOff BackoffLimitExceeded CIDRNotAvailable CalculateExpectedPodCountFailed ClaimLost
  ClaimMisbound Completed CompletionsReached ContainerCreating ContainerStatusUnknown ContainersNotInitialized
  ContainersNotReady ContentDeletionFailed CrashLoopBackOff CreateContainerConfigError CreateContainerError Created
  DeadlineExceeded Deferred DeletingNode DeletionByDeviceTaintManager DeletionByPodGC DeletionByTaintManager
  DeploymentPaused DeploymentResumed DesiredWithinRange DiscoveryFailed EndpointsNotFound ErrImageNeverPull
  ErrImagePull Error Evicted EvictionByEvictionAPI EvictionThresholdMet ExternalExpanding ExternalProvisioning Failed
  FailedAttachVolume FailedBinding FailedComputeMetricsReplicas FailedCreate FailedCreatePodSandBox FailedDaemonPod
  FailedDelete FailedDiscoveryCheck FailedGetResourceMetric FailedGetScale FailedIndexes FailedKillPod FailedMapVolume
  FailedMount FailedPostStartHook FailedPreStopHook FailedPrepareDynamicResources FailedRescale
  FailedResourceClaimCreation FailedScheduling FailedToCreateEndpoint FailedToRetrieveImagePullSecret
  FailedToUpdateEndpoint FailedToUpdateEndpointSlices FailedUpdateScale FileSystemResizeSuccessful FoundNewReplicaSet
  ImageInspectError ImagePullBackOff Infeasible InspectFailed InsufficientPods InvalidImageName InvalidSchedule
  InvalidSelector JobAlreadyActive JobResumed JobSuspended Killing KubeletHasDiskPressure KubeletHasInsufficientMemory
  KubeletHasInsufficientPID KubeletHasNoDiskPressure KubeletHasSufficientMemory KubeletHasSufficientPID KubeletNotReady
  KubeletReady MaxFailedIndexesExceeded MinimumReplicasAvailable MinimumReplicasUnavailable MissingEndpoints MissingJob
  MultiplePodDisruptionBudgets NetworkError NewReplicaSetAvailable NewReplicaSetCreated NoPods NodeAffinity
  NodeHasDiskPressure NodeHasInsufficientMemory NodeHasInsufficientPID NodeHasNoDiskPressure NodeHasSufficientMemory
  NodeHasSufficientPID NodeName NodeNotReady NodeNotSchedulable NodePorts NodeReady NodeSchedulable NodeShutdown
  NodeStatusNeverUpdated NodeStatusUnknown OOMKilled OutOfcpu OutOfmemory OutOfpods OwnerRefInvalidNamespace PodCompleted
  PodFailed PodFailurePolicy PodInitializing PodOSNotSupported Preempted Preempting PreemptionByScheduler ProbeWarning
  ProgressDeadlineExceeded Provisioning ProvisioningFailed ProvisioningSucceeded Pulled Pulling ReadinessGatesNotReady
  ReadyForNewScale Rebooted RegisteredNode RemovingNode ReplicaSetCreateError ReplicaSetUpdated ResizeCompleted
  ResizeError ResizeStarted Resumed RunContainerError SandboxChanged SawCompletedJob ScaleDownLimit ScaleDownStabilized
  ScaleUpLimit ScaleUpStabilized ScalingDisabled ScalingReplicaSet Scheduled SchedulerError SchedulingGated
  ServiceNotFound Shutdown SomeFinalizersRemain SomeResourcesRemain StartError Started Starting SuccessPolicy
  SuccessfulAttachVolume SuccessfulCreate SuccessfulDelete SuccessfulRescale SufficientPods Suspended SyncFailed
  SyncLoadBalancerFailed SysctlForbidden TaintManagerEviction TaintToleration Terminated TerminationByKubelet
  TooFewReplicas TooManyMissedTimes TooManyReplicas UnexpectedAdmissionError UnexpectedJob Unhealthy Unknown
  UnmanagedPods Unschedulable ValidMetricFound VolumeFailedDelete VolumeMismatch VolumeResizeFailed
  VolumeResizeSuccessful WaitForFirstConsumer WaitForPodScheduled`)

const taintKeys = [
  ...wordsOf('disk-pressure memory-pressure not-ready pid-pressure unreachable unschedulable').map(
    name => `node.kubernetes.io/${name}`
  ),
  'node.cloudprovider.kubernetes.io/shutdown'
]

/** `field` is a path without its indexes, such as `status.conditions.type`. */
export function knownWordsOf(kind: string, field: string): readonly string[] {
  if (field === 'status.conditions.type') return getOwn(conditionTypesByKind, kind) ?? []
  if (/(^|\.)reason$/.test(field)) return reasons
  if (kind === 'Node' && field === 'spec.taints.key') return taintKeys
  return kind === 'Event' && field === 'type' ? ['Normal', 'Warning'] : []
}
