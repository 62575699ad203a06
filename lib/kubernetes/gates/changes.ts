// Changes: behaviour that upstream changed without a feature gate, and the first version that has it. Code asks for a change by its
// name, as it asks for a gate. Users cannot switch these.

import type { KubernetesVersion } from './versions.js'

export const changes = {
  InitRestartRulesNeedPolicy: '1.35', // As those of other containers do.
  TolerationComparisonsKnown: '1.35', // The error for Lt and Gt lists them as supported.
  PodResizeNamesGate: '1.35', // In the error for a pod with pod-level resources.
  PodColumnPrefersError: '1.35', // STATUS shows a failed container before a completed one.
  PodErrorsReworded: '1.36', // Affects restart rules, resizes and claim statuses.
  InitContainerResizeNeverRestarts: '1.36', // Only a sidecar may have the resize policy RestartContainer.
  PodResizeKeepsClaims: '1.37', // A container with claims can be resized.
  PodQualityAlwaysComputed: '1.37', // The qosClass that a new pod is sent with is ignored.
  PodStatusKeepsClaims: '1.37', // An update that leaves them out does not clear them.
  PodStatusFullUserRange: '1.37', // A uid has 32 bits.
  PodStatusAddressesAgree: '1.37', // podIPs needs podIP.
  PodHostFieldsInSpec: '1.37', // An error of shareProcessNamespace has its true path.
  TemplateImageVolumeNeedsReference: '1.37', // As that of a pod does.
  NodeProviderIDSetOnce: '1.37', // A change is invalid, no longer forbidden.
  PodResizeValidator: '1.36', // Admission refuses a resize that the node can never hold.
  ContainerEventsWithoutName: '1.35', // "Container created", "Container started".
  ResizeEventsWithGeneration: '1.35', // ResizeStarted is new, and all show the resources.
  SandboxConditionReason: '1.37', // PodReadyToStartContainers says why it is false.
  PullSecretWarningAfterFailure: '1.37', // A missing pull secret is told only if the pull fails.
  BindingMetadataValidated: '1.35', // Its labels and annotations, which come to the pod.
  BindingNodeNameValidated: '1.37', // It must be a name that a node can have.
  EvictionExplainsBudget: '1.35', // A refusal quotes the budget's condition.
  EvictionForbiddenCauses: '1.37', // Also a 403 has the cause DisruptionBudget.
  DRARevisedStrategies: '1.35', // Other words and paths for faults, the effect None, and tolerations only with their gate.
  DRACompletePools: '1.35', // Incomplete pools give no devices, and an invalid one rules out only its nodes.
  DRAPrioritizedListScoring: '1.35',
  DRAClaimsDoNotBlockOwner: '1.35',
  DRAImplicitResourceQuota: '1.35', // A pod's `deviceclass.resource.kubernetes.io/CLASS` counts in quotas.
  DRARevisedAttributes: '1.36', // A wrong key is a fault of its map, and the values of attributes have a limit.
  DRADeclarativeValidation: '1.37', // Generated rules decide, in their own words. Request policies and results have more rules.
  DRACompactConfiguration: '1.37', // An allocation has each configuration once, without requests if it is for all.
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
