// scheduler: where pods go. The pure thinking of kube-scheduler: its cache, queue, plugins, decisions.

export { agreedVictims, type Extender, runExtenders } from './adviser.js'
export { preBind } from './binding.js'
export { Cluster, type Placement } from './cluster.js'
export { type ElectionSettings, type SchedulerSettings, schedulerSettings } from './configuration.js'
export type {
  BindDecision,
  Decision,
  NodesQuestion,
  UnschedulableDecision,
  VictimsQuestion
} from './decision.js'
export { deallocate } from './device-binder.js'
export { type Diagnosis, fitError, noNodes } from './diagnosis.js'
export { type Explanation, explain, type PluginVerdict } from './explanation.js'
export { type ExtenderRouting, HttpExtender } from './extender.js'
export { filterBy, scoresBy } from './judging.js'
export { factsOf, type NodeFacts, NodeInfo, portsConflict } from './node-info.js'
export { compileRequired, matchesRequired } from './node-selector.js'
export { SchedulerInformers } from './picture.js'
export type { ClusterEvent, FilterStart, NodeFilter, NodeScorer, Plugin, Rejection } from './plugin.js'
export { defaultPlugins } from './plugins/index.js'
export { type HostPort, hostPorts, type PodInfo, podInfo } from './pod-info.js'
export { type Preemption, preempt } from './preemption.js'
export { defaultSchedulerName } from './profile.js'
export { type QueuedPod, type QueuePlace, queueLimits, SchedulingQueue } from './queue.js'
export { addResources, noResources, podRequests, type Resources } from './resources.js'
export { feasibleNodesToFind, nodeRejects, type Schedule, type ScheduleOptions, schedule, scoreNodes } from './schedule.js'
export { Scheduler, type SchedulerOptions } from './scheduler.js'
export { type EventHandler, eventHandlers } from './sources.js'
export { tolerates, toleratesTaint } from './tolerations.js'
export {
  faultCode,
  type PluginHostProtocol,
  type PluginQuestion,
  type UserPlugin,
  UserPluginExtender
} from './user-plugin.js'
