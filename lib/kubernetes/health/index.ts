// Pure functions that find a cluster's problems, for `kabuki status` and the dashboard.

export type { ComponentState } from './components.js'
export { externalNodesOf } from './external-nodes.js'
export { describeLinks } from './links.js'
export { containerHealth, type Health, type HealthLevel, healthOf } from './object-health.js'
export { buildOwnershipGraph, createOwnershipNode, isWorkload, type OwnershipNode, worstHealthOf } from './owners.js'
export { type ClusterObservation, problemsOf, quorumSubject, workloadProblem } from './problems.js'
export type { ActorLine, ClusterStatus, ClusterStatusReport, ExternalNodeLine, MachineStatus, MemberLine, Problem } from './status.js'
export { versionHint } from './version-hint.js'
