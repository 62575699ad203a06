// cluster: a whole cluster in this process, and what it answers to commands.

export type { ProxyMode, SchedulerPlugin } from '../../../actors/plan.js'
export { advance } from './advance.js'
export type { CheckOptions, Moment, Promised, Verdict, Violation } from './check.js'
export { ApiError, Client, type KubernetesObject, type ListOptions, type ObjectReference } from './client.js'
export { Cluster, type ClusterOptions, ClusterStopped } from './cluster.js'
export { answerControl, type ClockParams, clusterStops } from './control.js'
export type { ChaosParams } from './faults.js'
export type { Route } from './route.js'
export { type RunningCluster, type StartOptions, startCluster, type Told } from './start-cluster.js'
export type { FreshSnapshot, SnapshotPartReply } from './store-control.js'
export type { MembersParams, Replaced, ReplaceParams } from './store-members.js'
export { foundersOf, readStoredCluster } from './stored-cluster.js'
