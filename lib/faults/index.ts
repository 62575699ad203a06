// Faults as values, their catalogue, target syntax, and the injector that applies them to any host. This folder does no I/O.

export { bootAfter } from './boot.js'
export { catalogue, type Fault, type FaultName, kindNamed, kindOf, type OptionsOf } from './catalogue.js'
export { type Conditions, noConditions } from './conditions.js'
export { electionMsMax, type FaultBase, FaultError, type FieldPath, NobodyLeads } from './fault.js'
export { optionsOf, slotsOf } from './form.js'
export { formatFault, sentenceOf } from './format-fault.js'
export { type Act, type FaultHost, type Hits, needsRunning, type PodAct } from './host.js'
export { type FaultEvent, type Injected, Injector } from './injector.js'
export type { Aimed, FaultKind, Takes } from './kind.js'
export { downMsOf } from './kinds/kill.js'
export { KubeletConditions } from './kubelet-conditions.js'
export { catalogueNamesOf, powerLossName, readFaultNames } from './names.js'
export { camelCase, defaultOf, type FaultOption, formatOption, readOption } from './options.js'
export {
  addEffect,
  hasEffect,
  noPauses,
  type PartConditions,
  type Placed,
  pausesOf,
  supervisorOrders
} from './part-conditions.js'
export { performOnPod } from './pod-acts.js'
export { readFault } from './read-fault.js'
export { type FaultList, type FaultRecord, hitsInWords } from './record.js'
export { apiserversOf, RuleCounter, ruleCounterAddress } from './rule-counter.js'
export { type Answer, answerOf, type Later, type Steps } from './steps.js'
export { aim, wantedFor } from './targets/aim.js'
export { namesIn } from './targets/foreign.js'
export { isStrange } from './targets/parts.js'
export {
  type MachineInfo,
  type PartInfo,
  type PodInfo,
  podInfoOf,
  type RuntimeName,
  runtimeNames,
  type Topology,
  type Wanted
} from './targets/topology.js'
export { podMatcher, routeBetween } from './traffic.js'
export { warningLine, warningLines } from './warnings.js'
export { namesOf } from './words.js'
export { concernsWrites, writeDelayMs } from './writes.js'
