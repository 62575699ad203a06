// The pure logic of kube-scheduler, which assigns pods to nodes: its cache, queue, plugins and decisions.

export { Cluster } from './cache/cluster.js'
export { type ElectionSettings, parseSchedulerSettings, type SchedulerSettings } from './config/configuration.js'
export { defaultSchedulerName } from './config/profile.js'
export { eventHandlers } from './event-handlers.js'
export { explain, type SchedulingExplanation } from './explanation.js'
export {
  type PluginHostProtocol,
  type PluginRequest,
  pluginErrorCode,
  type UserPlugin
} from './extenders/call-user-plugin.js'
export { createExtenders } from './extenders/create-extenders.js'
export { runPluginFilter, runPluginScore } from './extenders/user-plugin-runner.js'
export { checkNode, feasibleNodesToFind } from './filter-and-score.js'
export { type NodeFacts, nodeFactsOf, portsConflict } from './framework/node-info.js'
export { compileRequired, matchesRequired } from './framework/node-selector.js'
export type { ClusterEvent, Plugin } from './framework/plugin.js'
export { type HostPort, hostPorts, type PodInfo, podInfo } from './framework/pod-info.js'
export { addResources, noResources, podRequests, type Resources } from './framework/resources.js'
export { tolerates, toleratesTaint } from './framework/tolerations.js'
export { SchedulerInformers } from './informers.js'
export { type AttemptObserver, SchedulingLoop, type SchedulingTimer } from './loop/scheduling-loop.js'
export { defaultPlugins } from './plugins/index.js'
export { amountOf } from './plugins/resource-allocation.js'
export { type QueuedPod, SchedulingQueue } from './queue.js'
export { Scheduler } from './scheduler.js'
export type {
  BindDecision,
  ExtenderNodesRequest,
  SchedulingDecision,
  UnschedulableDecision
} from './scheduling-attempt-result.js'
