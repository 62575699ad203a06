// Defines a cluster's configuration, and turns it into a topology of actors, threads and machines. This module has no side effects.

export { type AddedController, controllerMachine } from './controllers.js'
export { simulatedGround } from './ground.js'
export {
  type AddedNode,
  control,
  type NodeChanges,
  nextNodeName,
  nodeIndexes,
  nodesMax,
  noNodeChanges,
  withNode,
  withoutNode,
  worker,
  workerIndex,
  zoneLabel
} from './nodes.js'
export type { ChildSpec, ClusterPlan, MachinePlan, PlannedArgs } from './plan.js'
export { clusterSupervisor, dashboard, isShared, plan, rootSupervisor, supervisorSpec } from './plan.js'
export { type ClusterShape, defaultShape } from './shape.js'
