// plan: the shape of a cluster, and the actors, threads and machines that it comes to. Pure.

export type { ChildSpec, ClusterPlan, MachinePlan, PlannedArgs } from './plan.js'
export { clusterSupervisor, dashboard, plan, rootSupervisor, simulatedGround } from './plan.js'
export { type ClusterShape, defaultShape } from './shape.js'
