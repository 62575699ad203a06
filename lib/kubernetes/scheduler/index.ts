// scheduler: where pods go. The pure thinking of kube-scheduler: its cache, queue, plugins, decisions.

export { Cluster, type Placement } from './cache/cluster.js'
export { type ElectionSettings, type SchedulerSettings, schedulerSettings } from './config/configuration.js'
export { defaultSchedulerName } from './config/profile.js'
export type {
  BindDecision,
  Decision,
  NodesQuestion,
  UnschedulableDecision,
  VictimsQuestion
} from './decision.js'
export { deallocate } from './dra/device-binder.js'
export { type EventHandler, eventHandlers } from './event-handlers.js'
export { type Explanation, explain, type PluginVerdict } from './explanation.js'
export { agreedVictims, type Extender, runExtenders } from './extenders/extender.js'
export { type ExtenderRouting, HttpExtender } from './extenders/http-extender.js'
export { filterBy, scoresBy } from './extenders/plugin-host.js'
export {
  faultCode,
  type PluginHostProtocol,
  type PluginQuestion,
  type UserPlugin,
  UserPluginExtender
} from './extenders/user-plugin.js'
export { type Diagnosis, fitError, noNodes } from './framework/diagnosis.js'
export { factsOf, type NodeFacts, NodeInfo, portsConflict } from './framework/node-info.js'
export { compileRequired, matchesRequired } from './framework/node-selector.js'
export type { ClusterEvent, FilterStart, NodeFilter, NodeScorer, Plugin, Rejection } from './framework/plugin.js'
export { type HostPort, hostPorts, type PodInfo, podInfo } from './framework/pod-info.js'
export { addResources, noResources, podRequests, type Resources } from './framework/resources.js'
export { tolerates, toleratesTaint } from './framework/tolerations.js'
export { SchedulerInformers } from './informers.js'
export { defaultPlugins } from './plugins/index.js'
export { preBind } from './pre-bind.js'
export { type Preemption, preempt } from './preemption.js'
export { type QueuedPod, type QueuePlace, queueLimits, SchedulingQueue } from './queue.js'
export { feasibleNodesToFind, nodeRejects, type Schedule, type ScheduleOptions, schedule, scoreNodes } from './schedule.js'
export { Scheduler, type SchedulerOptions } from './scheduler.js'
