// Tells what happened in a cluster as sentences, and measures the effects of a fault. The command line and the
// dashboard present them.

export { healthOf, isNodeReady, problemsAt, quorumSubject, selectProblems, worstHealthOf } from './cluster-problems.js'
export { componentsAt, componentsOf } from './components.js'
export { type FaultImpact, FaultImpactTracker, isSettled, type RequestedAction } from './fault-impact.js'
export { isRemovalReason, type LeaderStatus, leadersAt } from './leaders.js'
export type { Sentence } from './sentence.js'
export { storyOf } from './story.js'
export { formatFacts, isRuntimeMessage, isUserActor, verdictAt } from './user-actor-sentences.js'
export { explainObjectAt, explainSentence, type WhyAnswer } from './why.js'
export {
  abbreviateLongWords,
  actorNameOf,
  describeActor,
  formatDurationUs,
  formatNameList,
  isOutsideCluster,
  machineOf
} from './wording.js'
