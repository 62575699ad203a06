// Implements `kabuki chaos run`, which injects random faults into a running cluster while real clients use it, and then
// reports a verdict.

export { ApiConnection } from './api-connection.js'
export type { ChaosRound } from './checked-fault-round.js'
export { readAdminCredentials } from './credentials.js'
export { liveFaultKinds } from './fault-plan.js'
export { type ClusterControls, runOnThreads, runTaskOnThreads } from './live-cluster-adapter.js'
export { ObjectReader, toolHeaders } from './object-reader.js'
export { LiveRun } from './random-fault-loop.js'
export type { LiveProbe } from './service-availability-prober.js'
export type { TargetCluster } from './target-cluster.js'
