// plan: the shape of a cluster, and the actors and machines that it comes to.

export {
  type ApiserverRef,
  type ChildSpec,
  type ClusterPlan,
  type ClusterShape,
  clusterSupervisor,
  dashboard,
  defaultShape,
  type Explanation,
  type KubeletProtocol,
  type KubeProxyProtocol,
  type MachinePlan,
  type ProxyMode,
  plan,
  rootSupervisor,
  type SchedulerPlugin,
  type ShutdownGrace,
  type StarvedResource,
  type SupervisorProtocol,
  serviceAddress,
  simulatedGround
} from './plan.js'
