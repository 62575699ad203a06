// kubelet: what a node thinks with: pods to plans, plans to containers, containers to statuses.

export { foreignness, type Judgement, judge, NodeLoad, seatOf, shortageText } from './admission/predicates.js'
export { isCritical, preempted } from './admission/preemption.js'
export { exitCodeAnnotation, rootRefusal, runSecondsAnnotation, scriptOf, subPathRefusal } from './containers/config.js'
export { type BackOffEntry, goDuration, quickPace, retryAtMs, tried, usualPace } from './containers/crash-back-off.js'
export { type DownwardFacts, fieldValue, resourceValue } from './containers/downward-api.js'
export { environment, expand, serviceVariables } from './containers/environment.js'
export { hostnameOf, hostsFile } from './containers/hosts-file.js'
export { type LogRun, logRun } from './containers/log-run.js'
export { statusFile } from './containers/privileges.js'
export { resolvConf } from './containers/resolver.js'
export { Services } from './containers/services.js'
export {
  type ContainerRun,
  type ContainerView,
  containersOf,
  isSidecar,
  newContainerView,
  type PodEnding,
  type PodView
} from './containers/view.js'
export { Evictor } from './eviction/evictor.js'
export { NodePressure } from './eviction/node-pressure.js'
export type { StarvedResource } from './eviction/thresholds.js'
export { NodeAgent, type NodeAgentOptions, type NodePace, nodePace } from './node/agent.js'
export { type NodeArgs, nodeFacts } from './node/facts.js'
export { NodeShutdown, type ShutdownGrace } from './node/shutdown.js'
export { capacityDefault, leaseDurationSeconds, leaseNamespace, type NodeFacts, newNode, nodeLease, nodeStatus } from './node/status.js'
export { allowed, cpuAnnotation, memoryAnnotation, UsageMeter, usageOf, type Work } from './node/usage.js'
export { KubeletPlugins, type KubeletPluginsOptions } from './plugins/kubelet-plugins.js'
export { PodAddresses } from './pods/addresses.js'
export type { PodHost } from './pods/host.js'
export { isNextToEnd, type Plan, planPod, type Stop } from './pods/plan.js'
export { recovered } from './pods/recovery.js'
export { PodWorker } from './pods/worker.js'
export { PodWorkers } from './pods/workers.js'
export { healthOutcome } from './probes/grpc.js'
export { probeHeaders, redirected } from './probes/http.js'
export { dueProbes, type Health, healthOf, newProbes, type Probes, probed, probing } from './probes/probe.js'
export { failingProbesAnnotation, simulatedOutcome } from './probes/simulated.js'
export * from './runtime.js'
export { Access } from './server/access.js'
export { KubeletServer } from './server/kubelet-server.js'
export { kubeletPort, listenAsKubelet } from './server/listener.js'
export { isMirror } from './static-pods/mirror-pod.js'
export { StaticPods, type StaticPodsOptions } from './static-pods/static-pods.js'
export { statusPatch } from './status/patch.js'
export { phaseOf, podStatus, type StatusFacts } from './status/pod-status.js'
export { cutMessage, withMessage } from './status/termination-message.js'
export { ObjectWatches } from './volumes/object-watches.js'
export { podVolumes, volumeSources } from './volumes/volumes.js'
