// Faults as values, their catalogue, target syntax, and the injector that applies them to any host. This folder does no I/O.

export { affectsWritePath, writeDelayMs } from './blocked-writes.js'
export { catalogue, type Fault, type FaultName, faultKindOf, findFaultKind, type OptionsOf } from './catalogue.js'
export {
  addEffect,
  type ComponentConditions,
  hasEffect,
  noPauses,
  type PlacedComponent,
  pausesOf,
  supervisorCommands
} from './component-conditions.js'
export { emptyConditions, type FaultConditions } from './conditions.js'
export { electionMsMax, type FaultBase, FaultError, type FieldPath, NoLeaderError } from './fault.js'
export { catalogueNamesOf, powerLossName, readFaultNames } from './fault-names.js'
export { faultOptionsOf, targetParametersOf } from './fault-parameters.js'
export { describeFault, formatFault } from './format-fault.js'
export { type FaultHitCounts, type FaultHost, type HostAction, needsRunningTarget, type PodAction } from './host.js'
export { type FaultEvent, type Injected, Injector } from './injector.js'
export type { FaultKind, ResolvedFault, TargetType } from './kind.js'
export { downtimeMsOf } from './kinds/kill.js'
export { KubeletConditions } from './kubelet-conditions.js'
export { formatNames } from './messages.js'
export { bootRequestFor } from './node-boot.js'
export { camelCase, defaultOf, type FaultOption, formatOption, readOption } from './options.js'
export { performOnPod } from './pod-actions.js'
export { readFault } from './read-fault.js'
export { type FaultList, type FaultRecord, formatHitCount } from './record.js'
export { apiserversOf, RuleCounter, ruleCounterAddress } from './rule-counter.js'
export { awaitResult, type DeferredResult, type FaultSteps, type HostResult } from './steps.js'
export { isUnknownName } from './targets/components.js'
export { targetNamesOf } from './targets/external-nodes.js'
export { resolveTargets, topologyQueryFor } from './targets/resolve.js'
export {
  type ComponentInfo,
  type FaultTopology,
  type MachineInfo,
  type PodInfo,
  podInfoOf,
  type RuntimeName,
  runtimeNames,
  type TopologyQuery
} from './targets/topology.js'
export { podMatcher, routeBetween } from './traffic.js'
export { warningLine, warningLines } from './warnings.js'
