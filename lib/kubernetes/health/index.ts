// Pure functions that find a cluster's problems, for `kabuki status` and the dashboard.

export { foreignNodesOf } from './foreign-nodes.js'
export { containerHealth, type Health, healthOf, type Level } from './health.js'
export { linksInWords } from './links.js'
export { type Item, isWorkload, itemOf, itemsOf, troubleOf } from './owners.js'
export type { Part } from './parts.js'
export { problemsOf, quorum, type Seen, workloadProblem } from './problems.js'
export type { ActorLine, ClusterStatus, ForeignNodeLine, JudgedStatus, MachineStatus, MemberLine, Problem } from './status.js'
export { versionHint } from './version-hint.js'
