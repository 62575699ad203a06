// Defines a cluster's configuration, and turns it into a topology of actors, threads and machines. This module has no
// side effects.

export { clusterSupervisor, dashboard, rootSupervisor } from './actor-addresses.js'
export { type ClusterConfig, defaultClusterConfig, isSharedCluster } from './cluster-config.js'
export { cpusRange } from './cpus.js'
export { leaderElectionError, leaderElectionRangeMs } from './leader-election.js'
export {
  isMonitoredActor,
  type MetricsArgs,
  type MonitoredActor,
  metricsPortOf,
  metricsPortsOf
} from './metrics-ports.js'
export {
  type AddedNode,
  controlMachineName,
  type NodeChanges,
  type NodeSpec,
  nextNodeName,
  nodeIndexes,
  nodesMax,
  noNodeChanges,
  withNode,
  withoutNode,
  workerIndex,
  workerMachineName,
  zoneLabel
} from './nodes.js'
export { proberArgsOf } from './prober.js'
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
