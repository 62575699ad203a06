// Pure functions that find a cluster's problems, for `kabuki status` and the dashboard.

export { externalNodesOf } from './foreign-nodes.js'
export { containerHealth, type Health, type HealthLevel, healthOf } from './health.js'
export { describeLinks } from './links.js'
export { buildOwnershipGraph, createOwnershipNode, isWorkload, type OwnershipNode, worstHealthOf } from './owners.js'
export type { ComponentState } from './parts.js'
export { type ClusterObservation, problemsOf, quorumSubject, workloadProblem } from './problems.js'
export type { ActorLine, ClusterStatus, ClusterStatusReport, ExternalNodeLine, MachineStatus, MemberLine, Problem } from './status.js'
export { versionHint } from './version-hint.js'
