// Implements `kabuki chaos run`, which injects random faults into a running cluster while real clients use it, and then
// reports a verdict.

export { ApiConnection } from './api-connection.js'
export { readAdminCredentials } from './credentials.js'
export { runOnThreads } from './experiment-host.js'
export { liveFaultKinds } from './fault-plan.js'
export { ObjectReader, toolHeaders } from './object-reader.js'
export type { LiveProbe } from './prober.js'
export type { ChaosRound } from './round.js'
export { LiveRun } from './run.js'
export type { TargetCluster } from './target-cluster.js'
