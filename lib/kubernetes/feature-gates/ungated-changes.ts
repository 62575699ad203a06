// Lists the behaviours that upstream changed without a feature gate, each with the first version that has the change.
// Code checks for a change by name, just as for a gate. Users cannot toggle these.

import type { KubernetesVersion } from './supported-versions.js'

export const ungatedChanges = {
  // An init container with restart rules needs a restart policy, like other containers.
  InitRestartRulesNeedPolicy: '1.35',
  // The toleration operators Lt and Gt are still rejected, but the error lists them among the supported values.
  TolerationComparisonsKnown: '1.35',
  PodResizeNamesGate: '1.35', // The error for resizing a pod with pod-level resources names the feature gate.
  PodColumnPrefersError: '1.35', // The STATUS column shows a failed container in preference to a completed one.
  PodErrorsReworded: '1.36', // The errors for restart rules, resizes and claim statuses have new messages.
  InitContainerResizeNeverRestarts: '1.36', // Only a sidecar may have the resize policy RestartContainer.
  PodResizeKeepsClaims: '1.37', // A container with claims can be resized.
  PodQualityAlwaysComputed: '1.37', // The `qosClass` that a client sends with a new pod is ignored.
  PodStatusKeepsClaims: '1.37', // A status update that omits the claim statuses does not clear them.
  PodStatusFullUserRange: '1.37', // A user ID in a container status may use all 32 bits.
  PodStatusAddressesAgree: '1.37', // `podIPs` requires `podIP` to be set.
  PodHostFieldsInSpec: '1.37', // Errors about `shareProcessNamespace` are reported at the field's actual path.
  // An image volume needs a reference in a pod template, as it does in a pod.
  TemplateImageVolumeNeedsReference: '1.37',
  NodeProviderIDSetOnce: '1.37', // Changing the provider ID is reported as Invalid instead of Forbidden.
  // A StatefulSet is synced when a pod becomes available, and not a whole `minReadySeconds` after its last sync.
  StatefulSetSyncsAtAvailability: '1.36',
  PodResizeValidator: '1.36', // Admission rejects a resize that can never fit on the node.
  ContainerEventsWithoutName: '1.35', // The event messages are just "Container created" and "Container started".
  // A restarted kubelet keeps the results of probes. Upstream's gate for the old behaviour is deprecated and off.
  ProbeResultsSurviveRestart: '1.35',
  SyncAtEndOfCrashBackOff: '1.35', // A crashed container no longer waits for the retry of a failed sync.
  ResizeEventsWithGeneration: '1.35', // Adds the ResizeStarted event, and all resize events include the resources.
  SandboxConditionReason: '1.37', // The PodReadyToStartContainers condition has a reason when it is false.
  PullSecretWarningAfterFailure: '1.37', // A missing pull secret is reported only if the pull fails.
  // The labels and annotations of a Binding, which are copied to the pod, are validated.
  BindingMetadataValidated: '1.35',
  BindingNodeNameValidated: '1.37', // The target of a Binding must be a valid node name.
  EvictionExplainsBudget: '1.35', // A rejected eviction quotes the condition of the disruption budget.
  EvictionForbiddenCauses: '1.37', // A 403 response to an eviction also has the cause DisruptionBudget.
  // Validation errors have new messages and paths, the taint effect None exists, and tolerations require their gate.
  DRARevisedStrategies: '1.35',
  DRACompletePools: '1.35', // Incomplete pools provide no devices, and an invalid pool rules out only its own nodes.
  DRAPrioritizedListScoring: '1.35',
  DRAClaimsDoNotBlockOwner: '1.35',
  DRAImplicitResourceQuota: '1.35', // A pod's `deviceclass.resource.kubernetes.io/CLASS` counts in quotas.
  DRARevisedAttributes: '1.36', // An invalid key is reported on its map, and attribute values have a limit.
  // Generated validation rules apply, with their own messages. Request policies and results have additional rules.
  DRADeclarativeValidation: '1.37',
  // An allocation lists each configuration once, and omits `requests` if it applies to all requests.
  DRACompactConfiguration: '1.37',
  DRASelectorHints: '1.37',
  DRAExtendedResourceHealth: '1.37',
  DRAAdvertisedHealthService: '1.37',
  ResourceSlicePoolSelector: '1.37',
  BalancedAllocationByImprovement: '1.36',
  RevisedPostFilterMessages: '1.37',
  CELListFunctions: '1.35',
  CELRangeLimits: '1.37',
  CELBoundedNames: '1.37',
  CELErrorsShowValues: '1.35',
  LabelErrorsInBytes: '1.35',
  IndexedOwnerReferenceErrors: '1.37',
  CRDNumberFormats: '1.36',
  CRDStatusOwnership: '1.36',
  CRDSetWarnings: '1.37',
  CRDLowerCasePreconditions: '1.37',
  ImpersonationBadRequest: '1.35',
  LegacyWatchSeats: '1.37', // A watch without a version, or with 0, takes as many seats as a list.
  EarlyPatchDecoding: '1.37',
  AccessReviewUnionErrors: '1.37',
  AuditsAllPolicyFailures: '1.37',
  TokenAttestations: '1.37',
  ResourceMetricsV1: '1.37',
  RequiredConditionFields: '1.37',
  StaticNameWarnings: '1.36',
  AuditGroupWildcard: '1.36',
  DistinctProxyAuthority: '1.35',
  CSRCleanerRemovesUnissued: '1.35',
  CSRDecisionUnion: '1.37',
  AllocationErrorNamesService: '1.36',
  AttachErrorLimitMessage: '1.37',
  AttachmentNamesCheckedOnUpdate: '1.36',
  AutoscalerMessagesReworded: '1.37',
  AutoscalerNamesMissingContainer: '1.35',
  CSINodeStatus: '1.37',
  DefaultIngressClassMarked: '1.36',
  EffectiveStorageClassMarked: '1.37',
  EmptyDriverNameOnlyRequired: '1.35',
  EmptyValuesRequired: '1.36',
  EndPortShownInError: '1.37',
  EndpointsDeletedByController: '1.37',
  ExternalIPsDeprecated: '1.36',
  ImmutableJobStartTime: '1.36',
  ImmutableRoleRef: '1.37',
  ImmutableStatefulSetFields: '1.37',
  ImmutableStorageClassFields: '1.36',
  JobSelectorCheckedOnlyOnCreate: '1.37',
  NonStandardCIDRCalledInvalid: '1.36',
  PreferCloseDeprecated: '1.35',
  QuotaRequestAboveLimitWarning: '1.35',
  ReplicationControllerLongName: '1.35',
  RuntimeClassTolerationsPath: '1.35',
  ScaleMetadataUnchecked: '1.37',
  ScaledToZeroCondition: '1.36',
  ServiceCIDRResetFields: '1.36',
  StatefulSetCompletesOnDelete: '1.37',
  StatefulSetEventsCapitalized: '1.35',
  StatefulSetKeepsConditions: '1.37',
  StatefulSetReplacesUnavailable: '1.37',
  TaggedRulesEnforced: '1.37',
  MutatingAdmissionPolicyV1: '1.36'
} as const satisfies Readonly<Record<string, KubernetesVersion>>
