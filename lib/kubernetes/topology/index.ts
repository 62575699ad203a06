// Defines a cluster's configuration, and turns it into a topology of actors, threads and machines. This module has no
// side effects.

export { defaultPoolName, zoneLabel } from '../names/index.js'
export { clusterSupervisor, dashboard, rootSupervisor } from './actor-addresses.js'
export { withCloudDisks } from './cloud-disks.js'
export { type ClusterConfig, defaultClusterConfig, isSharedCluster } from './cluster-config.js'
export { cpusRange } from './cpus.js'
export { leaderElectionError, leaderElectionRangeMs } from './leader-election.js'
export { planChildChanges } from './machine-changes.js'
export { controlMachineName, nodeNameError } from './machine-names.js'
export {
  isMonitoredActor,
  type MetricsArgs,
  type MonitoredActor,
  metricsPortOf,
  metricsPortsOf
} from './metrics-ports.js'
export { listPools, type NodeRequest, type PoolState, planNode } from './new-nodes.js'
export { withResources } from './node-resources.js'
export {
  type ClusterNode,
  listNodes,
  type NodeChanges,
  type NodeSpec,
  nodesMax,
  noNodeChanges,
  withNode,
  withoutNode,
  withRangesRecorded
} from './nodes.js'
export { addedNodesError, bootTimeMsMax, nodeResourcesError, nodesError, readPools } from './pool-options.js'
export { configuredNodes, nodeCountOf, parseTaint } from './pools.js'
export { podPrefixesOf, proberArgsOf } from './prober.js'
export { networkedEnvironment, simulatedEnvironment } from './settings-provided-by-host.js'
export { electionTimeoutRangeMs, heartbeatIntervalRangeMs, storeTimingError } from './store-timing.js'
export { type TimingName, timingNames } from './timing.js'
export type { ActorArgsByName, ChildSpec, ClusterTopology, MachineSpec } from './topology.js'
export { buildTopology, supervisorSpec } from './topology.js'
export {
  type AccessResponse,
  type AddedController,
  controllerAddress,
  controllerMachine,
  controllerNameError,
  controllerSyncMsMax,
  controllersMax,
  controllerUser,
  grantControllerAccess,
  type NewController
} from './user-controllers.js'
export type { ModuleImage, ProgramImage } from './user-images.js'
