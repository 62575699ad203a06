// Faults as values, their catalogue, target syntax, the planner of random faults, and the injector that applies them to
// any host. This folder does no I/O.

export type { FloodResults } from '../kubernetes/flood/index.js'
export { apiserversOf, RuleCounter, ruleCounterAddress } from './api-rule-counter.js'
export { awaitResult, type DeferredResult, type FaultSteps, type HostResult } from './await-results-in-generators.js'
export {
  catalogue,
  type Fault,
  type FaultName,
  faultKindOf,
  findFaultKind,
  hasTrait,
  type OptionsOf
} from './catalogue.js'
export { emptyConditions, type FaultConditions } from './combined-fault-effects.js'
export {
  addEffect,
  type ComponentConditions,
  hasEffect,
  isFaultTarget,
  noPauses,
  type PlacedComponent,
  pausesOf,
  supervisorCommands
} from './down-and-paused-actors.js'
export { type FaultBase, FaultError, type FieldPath, NoLeaderError } from './fault.js'
export { recordedPodsMax } from './fault-history.js'
export type { FaultKind, ResolvedFault, TargetType } from './fault-kind-definition.js'
export { type FaultMiss, warningLine, warningLines } from './fault-misses.js'
export { faultOptionsOf, targetParametersOf } from './fault-parameters.js'
export { describeHits, type FaultList, type FaultRecord, formatHits } from './fault-status-record.js'
export { affectsWritePath, writeDelayMs } from './faults-that-block-writes.js'
export { FloodControl } from './flood-control.js'
export { formatFloodResults } from './flood-results.js'
export { describeFault, formatFault } from './format-fault.js'
export { type FaultEvent, type Injected, Injector } from './injector.js'
export {
  type ActionReport,
  type DamagedFile,
  type FaultHitCounts,
  type FaultHost,
  type HostAction,
  needsRunningTarget,
  restartMsMax
} from './injector-backend-interface.js'
export { volumeConditionOf } from './kinds/disk-faults.js'
export { downtimeMsOf } from './kinds/kill.js'
export { podMatcher, type Route, routeBetween, routeFinder, type TrafficPeer } from './link-fault-effects.js'
export { formatNames } from './message-formatting.js'
export { KubeletConditions } from './node-pressure-and-shutdown.js'
export { bootRequestFor } from './node-reboot-detection.js'
export { camelCase, defaultOf, type FaultOption, formatExactDuration, formatOption, readOption } from './options.js'
export {
  type CandidateActor,
  chooseFault,
  type FaultCandidates,
  machinesFor,
  type OptionChoices,
  targetsPod
} from './random/choose-fault.js'
export { readFaultNames, variantsOf } from './random/names.js'
export { type FaultPlan, type PlannedFault, planFaults, randomSubset } from './random/plan.js'
export { readFault } from './read-fault.js'
export { isUnknownName } from './targets/components.js'
export { targetNamesOf } from './targets/external-nodes.js'
export { formatSuggestions } from './targets/name-suggestions.js'
export { podPlaceMatcher, selectionMatcher } from './targets/pods.js'
export { resolveTargets, topologyQueryFor } from './targets/resolve.js'
export { isServiceTarget } from './targets/services.js'
export { isLabelTarget, splitRole, tryParseTarget } from './targets/syntax.js'
export {
  type ComponentInfo,
  type FaultTopology,
  type MachineInfo,
  type PodInfo,
  podInfoOf,
  type RuntimeName,
  roleOf,
  runtimeNames,
  type TopologyQuery
} from './targets/topology.js'
