// Pure functions that find a cluster's problems and describe its actors, for `kabuki status` and the dashboard.

export { type ActorActivity, type CacheQuery, describeActivity } from './actor-activity.js'
export { type ClusterObservation, problemsOf, quorumSubject } from './cluster-problems.js'
export type {
  ActorLine,
  ClusterStatus,
  ClusterStatusReport,
  ExternalNodeLine,
  MachineStatus,
  MemberLine,
  Problem
} from './cluster-status.js'
export { type ComponentState, missingLeaderProblems } from './component-problems.js'
export { type RunningPod, runningPodsOf } from './deleted-pods.js'
export { externalNodesOf } from './external-nodes.js'
export { claimsLeadership, type Leadership, leaderFlagsOf, leadershipOf } from './leadership.js'
export { describeLinks, linkPhrases } from './link-fault-descriptions.js'
export { foldNodeProblems } from './node-outages.js'
export { containerHealth, type Health, type HealthLevel, hasHealth, healthOf } from './object-health.js'
export { foldOverloadedPods, overloadedPodProblems } from './overloaded-pods.js'
export {
  buildOwnershipGraph,
  createOwnershipNode,
  isWorkload,
  type OwnershipNode,
  worstHealthOf
} from './ownership-tree.js'
export { selectProblems } from './select-problems.js'
export { versionHint } from './suggest-newer-kubernetes-version.js'
export { timingWarnings } from './timing-warnings.js'
