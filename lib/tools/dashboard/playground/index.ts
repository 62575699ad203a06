// The playground: an interactive cluster in virtual time, and links that reproduce its runs.

export type { ActionResult } from '../manifests/index.js'
export { type ActionTarget, performInCluster } from './cluster-actions.js'
export {
  playgroundClusterConfig,
  type Replicas,
  replicasDefault,
  replicasMax,
  seedDefault,
  servedRunFile
} from './defaults.js'
export { findDecisiveStep, findOpeningUs } from './experiment-moments.js'
export {
  type Divergence,
  findDivergences,
  findReportedFaults,
  findRunEndUs,
  type PlannedRun,
  planUntil,
  planWithout,
  type RunPlan
} from './forks.js'
export type { InjectedFault } from './injected-faults.js'
export {
  type ExperimentOutline,
  type PlannedAction,
  ScriptedWorld,
  type ScriptOptions
} from './interactive-simulation-base.js'
export {
  type Fork,
  type PlayerListener,
  type PlayerResult,
  PlaygroundPlayer,
  type PlaygroundRun,
  type RecordedFrame,
  type RunOutline
} from './player.js'
export { Playground, playgroundFactory } from './playground.js'
export { RaftActionRunner } from './raft-action-runner.js'
export { actionCodec, formatLink, readLink } from './share-link-actions.js'
export {
  type ActionCodec,
  linkLimits,
  type PlaygroundLink,
  parseLink,
  type SimLink,
  writeLink
} from './share-link-format.js'
export { frameMs } from './speed-controller.js'
export { SystemPlayground } from './user-actors-playground.js'
export type {
  FromExperiment,
  FromWorld,
  PlayedExperiment,
  ServedRun,
  ToExperiment,
  ToSim,
  ToWorld,
  WorkerScope
} from './worker-messages.js'
