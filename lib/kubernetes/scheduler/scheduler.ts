// The state and decisions of kube-scheduler, without any API access. The caller feeds it objects and requests the next
// decision.
//
// A pod is scheduled only if it has no node and no scheduling gates, is not being deleted, and names this scheduler.
// Once `next` returns a bind decision, the pod counts as being on that node, and is not returned again until
// `bindFailed` is called or the pod is deleted. This class does no leader election, so the caller must be the leader.

import type { Random } from '../../runtime/std/index.js'
import { lastChangeOf } from '../client/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { Node, Pod } from '../kinds/index.js'
import { Cluster } from './cache/cluster.js'
import { defaultProfile, defaultSchedulerName, type SchedulerProfile } from './config/profile.js'
import { defaultBindingTimeoutMs } from './dra/binding-conditions.js'
import { Batches } from './equivalent-pod-batches.js'
import type { ExtenderResult } from './extenders/extender.js'
import { checkNode, findNodes, scoreNodes, selectBestNode } from './filter-and-score.js'
import { type Diagnosis, formatFitError, noNodesMessage } from './framework/diagnosis.js'
import type { NodeFacts, NodeInfo } from './framework/node-info.js'
import { type ClusterEvent, type Plugin, PluginError } from './framework/plugin.js'
import { type PodInfo, podInfo, uidOf } from './framework/pod-info.js'
import { HelpfulChanges } from './helpful-changes.js'
import { findVictims, type Preemption, type PreemptionCandidate, preempt } from './preemption.js'
import { type BackOffLimits, isGated, type QueuedPod, SchedulingQueue } from './queue.js'
import { claimToFree, reserveDevices } from './reserve-or-free-devices.js'
import type {
  BindDecision,
  ExtenderNodesRequest,
  ExtenderVictimsRequest,
  FailedDecision,
  SchedulingDecision,
  UnschedulableDecision
} from './scheduling-attempt-result.js'
import type { VolumeChoice } from './volumes/storage-cache.js'

export interface SchedulerOptions {
  readonly random: Random
  /** The scheduling profiles. Defaults to the profile of the default scheduler. */
  readonly profiles?: readonly SchedulerProfile[]
  readonly backOff?: BackOffLimits
  readonly gates?: Gates
  /** Returns whether extenders must be consulted for a pod. By default there are none. */
  readonly hasExtenders?: (pod: PodInfo) => boolean
}

/** Is told of the pods that will get no scheduling decision. */
export interface PendingPodObserver {
  /** The pod names another scheduler. */
  podIgnored(pod: Pod): void
  /** The pod's ResourceClaims do not exist yet. */
  podLacksClaims(pod: Pod): void
  /** The pod has a node, or needs none any more. */
  podLeft(pod: Pod): void
}

// If more events occur during an extender request, we assume that one of them may have helped the pod.
const inFlightEventsMax = 1_000

interface IndexedProfile {
  readonly profile: SchedulerProfile
  readonly plugins: ReadonlyMap<string, Plugin>
}

export class Scheduler {
  readonly cluster: Cluster
  readonly queue: SchedulingQueue
  readonly helpfulChanges = new HelpfulChanges()
  readonly #ignoredPods = new Map<string, Pod>() // The pending pods that name another scheduler, by UID.
  #observer: PendingPodObserver | undefined
  readonly #random: Random
  readonly #hasExtenders: (pod: PodInfo) => boolean
  readonly #profiles: ReadonlyMap<string, IndexedProfile>
  readonly #batches = new Batches()
  readonly #awaitingExtenders = new Set<string>() // The UIDs of the pods with a pending extender request.
  #inFlightEvents: ClusterEvent[] = [] // The events that occurred while any extender request was pending.
  #start = 0

  constructor({ random, profiles = [defaultProfile], backOff, gates, hasExtenders = () => false }: SchedulerOptions) {
    this.cluster = new Cluster(gates)
    this.#random = random
    this.#hasExtenders = hasExtenders
    this.#profiles = new Map(
      profiles.map(profile => [
        profile.schedulerName,
        { profile, plugins: new Map(profile.plugins.map(plugin => [plugin.name, plugin])) }
      ])
    )
    this.queue = new SchedulingQueue(backOff, pod => this.#gatingPluginOf(pod))
  }

  /** Replaces the observer, and tells it of the pods that already get no decision. */
  observe(observer: PendingPodObserver): void {
    this.#observer = observer
    for (const pod of this.#ignoredPods.values()) observer.podIgnored(pod)
    for (const { pod } of this.queue.gatedByPlugin) observer.podLacksClaims(pod.pod)
  }

  // Deciding ---------------------------------------------------------------------------------------

  next(nowMs: number): SchedulingDecision | undefined {
    const queued = this.queue.pop(nowMs)
    if (queued === undefined) return undefined
    const { pod } = queued
    const { cluster } = this
    const nodesTotal = cluster.nodes.length
    // Upstream retries repeatedly when there are no nodes. Here the pod waits for an event, because only a new node can
    // help.
    if (nodesTotal === 0) return this.#unschedulable(pod, noNodesMessage, new Set(), nowMs)
    const { plugins, percentageOfNodesToScore } = (this.#profileFor(pod.pod) as IndexedProfile).profile
    // Pods that use a DeviceClass are not batched, because a node's devices can change without any change to the node.
    const batch = cluster.devices.classesFor(pod).length > 0 ? 0 : this.#batches.next(pod)
    return this.#try(pod, nowMs, () => {
      const { visited, nodes, diagnosis } = findNodes(pod, cluster, {
        plugins,
        percentageOfNodesToScore,
        start: this.#start,
        batch
      })
      this.#start = (this.#start + visited) % nodesTotal
      if (nodes.length === 0) return this.#runPostFilter(pod, diagnosis(), visited, nowMs)
      if (this.#hasExtenders(pod)) {
        this.#awaitingExtenders.add(pod.uid)
        return { kind: 'whichNode', pod, nodes, diagnosis: diagnosis(), visited, news: this.#inFlightEvents.length }
      }
      const scores = nodes.length === 1 ? [0] : scoreNodes(pod, cluster, nodes, plugins, batch)
      return this.#bind(pod, selectBestNode(nodes, scores, this.#random), visited, nowMs)
    })
  }

  #try(pod: PodInfo, nowMs: number, decide: () => SchedulingDecision): SchedulingDecision {
    if (pod.pod.spec.resourceClaims !== undefined) this.cluster.devices.overdueMs = nowMs - this.#bindingTimeoutMs(pod)
    try {
      return decide()
    } catch (error) {
      if (!(error instanceof PluginError)) throw error
      return this.#failed(pod, error.message, 0, nowMs)
    }
  }

  /**
   * Continues scheduling with the extenders' result. Returns undefined if the pod was deleted or another client bound
   * it.
   */
  handleExtenderNodes(
    request: ExtenderNodesRequest,
    result: ExtenderResult,
    nowMs: number
  ): SchedulingDecision | undefined {
    return this.#finishExtenderRequest(request, this.#decideWithExtenders(request, result, nowMs), nowMs)
  }

  #decideWithExtenders(
    { pod, nodes, diagnosis, visited }: ExtenderNodesRequest,
    result: ExtenderResult,
    nowMs: number
  ): SchedulingDecision | undefined {
    const { cluster } = this
    if (this.queue.get(pod.uid)?.queueState !== 'taken') return undefined
    if ('error' in result) return this.#failed(pod, result.error, visited, nowMs)
    const { profile } = this.#profileFor(pod.pod) as IndexedProfile
    const rejections = new Map([...diagnosis.rejections, ...result.rejections])
    const plugins = new Set([...diagnosis.plugins, ...result.rejectedBy])
    let remaining = nodes.filter(node => !result.rejections.has(node.name) && cluster.node(node.name) === node)
    const totals = scoreNodes(pod, cluster, remaining, profile.plugins)
    const totalOf = new Map(
      remaining.map((node, i) => [node, (totals[i] as number) + (result.scores.get(node.name) ?? 0)])
    )
    const nominatedNode = cluster.nominationOf(pod.uid)
    while (remaining.length > 0) {
      const node =
        remaining.find(({ name }) => name === nominatedNode) ??
        selectBestNode(
          remaining,
          remaining.map(candidate => totalOf.get(candidate) as number),
          this.#random
        )
      // Other pods may have used the node's capacity since the extenders were called.
      const rejected = checkNode(pod, node, cluster, profile.plugins)
      if (rejected === undefined) return this.#try(pod, nowMs, () => this.#bind(pod, node, visited, nowMs))
      rejections.set(node.name, rejected)
      remaining = remaining.filter(candidate => candidate !== node)
    }
    return this.#runPostFilter(pod, { ...diagnosis, rejections, plugins }, visited, nowMs)
  }

  /** Continues a preemption. `victims` holds the candidates that the extenders accepted, or an error message. */
  handleExtenderVictims(
    request: ExtenderVictimsRequest,
    victims: readonly PreemptionCandidate[] | string,
    nowMs: number
  ): SchedulingDecision | undefined {
    const { pod, diagnosis, visited } = request
    if (this.queue.get(pod.uid)?.queueState !== 'taken') return undefined
    if (typeof victims === 'string')
      return this.#finishExtenderRequest(request, this.#failed(pod, victims, visited, nowMs), nowMs)
    const preemption = preempt({ ...request.victims, candidates: victims })
    return this.#finishExtenderRequest(
      request,
      this.#applyPreemption(pod, diagnosis, preemption, visited, nowMs),
      nowMs
    )
  }

  /** Ends an extender request. An unschedulable pod is requeued if an event during the request may have helped it. */
  #finishExtenderRequest(
    { pod, news: eventCount }: ExtenderNodesRequest | ExtenderVictimsRequest,
    decision: SchedulingDecision | undefined,
    nowMs: number
  ): SchedulingDecision | undefined {
    if (decision?.kind === 'whichVictims') return { ...decision, news: eventCount }
    const events = this.#inFlightEvents.slice(eventCount)
    this.#awaitingExtenders.delete(pod.uid)
    if (this.#awaitingExtenders.size === 0) this.#inFlightEvents = []
    if (decision?.kind !== 'unschedulable') return decision
    const isHelped = ({ pod: waiting, plugins }: QueuedPod): boolean =>
      waiting.uid === pod.uid &&
      (events.length >= inFlightEventsMax || events.some(event => this.#helps(event, waiting, plugins)))
    this.queue.wake(isHelped, nowMs)
    return decision
  }

  #bind(pod: PodInfo, node: NodeInfo, visited: number, nowMs: number): BindDecision {
    const helpedBy = this.helpfulChanges.find(
      pod.uid,
      (event, plugins) => plugins.size === 0 || this.#helps(event, pod, plugins)
    )
    // Volumes and devices are reserved before the pod is assumed on the node.
    const volumes = pod.claims.length === 0 ? undefined : this.#reserveVolumes(pod, node.facts)
    const devices = reserveDevices(this.cluster, pod, node.facts, this.#bindingTimeoutMs(pod))
    this.cluster.assume(pod, node.name)
    this.#unnominate(pod, nowMs, node.name)
    return {
      kind: 'bind',
      pod,
      nodeName: node.name,
      visited,
      ...(helpedBy.length > 0 && { helpedBy }),
      ...(volumes !== undefined && { volumes }),
      ...(devices !== undefined && { devices })
    }
  }

  /** Returns undefined if the pod has no unbound volumes. */
  #reserveVolumes(pod: PodInfo, node: NodeFacts): VolumeChoice | undefined {
    const { storage } = this.cluster
    const claims = storage.claimsOf(pod.pod)
    const choice = typeof claims === 'string' ? '' : storage.choose(claims, node)
    if (typeof choice === 'string' || choice.bind.length + choice.provision.length === 0) return undefined
    storage.promise(pod.uid, choice)
    return choice
  }

  #bindingTimeoutMs(pod: PodInfo): number {
    return this.pluginOf(pod, 'DynamicResources')?.bindingTimeoutMs ?? defaultBindingTimeoutMs
  }

  /** Called when the API server has accepted the binding. */
  bound(uid: string): void {
    this.cluster.storage.release(uid)
    this.cluster.devices.release(uid)
    this.queue.delete(uid)
  }

  /** Called when the binding has definitely failed. It requeues the pod and frees its resources on the node. */
  bindFailed(uid: string, nowMs: number): void {
    this.#unreserve(uid, nowMs)
    const placement = this.cluster.placement(uid)
    if (placement?.assumed === true) {
      this.cluster.forget(uid)
      this.handleEvent({ type: 'podGone', pod: placement.pod }, nowMs)
    }
    if (this.queue.get(uid)?.pod.terminating === true) this.queue.delete(uid)
    else this.queue.failed(uid, nowMs)
  }

  /** Called when a preemption victim could not be deleted. The preempting pod is retried. */
  preemptionFailed(uid: string, preemptorUid: string, nowMs: number): void {
    this.cluster.condemned.delete(uid)
    this.queue.retry(preemptorUid, nowMs)
  }

  /** Releases the volumes and devices that were reserved for the pod, so that other pods can use them. */
  #unreserve(uid: string, nowMs: number): void {
    if (this.cluster.storage.release(uid)) this.handleEvent({ type: 'storageUpdated' }, nowMs)
    if (this.cluster.devices.release(uid)) this.handleEvent({ type: 'devicesUpdated' }, nowMs)
  }

  #failed(pod: PodInfo, message: string, visited: number, nowMs: number): FailedDecision {
    this.#unreserve(pod.uid, nowMs)
    this.queue.failed(pod.uid, nowMs)
    return { kind: 'failed', pod, message, visited }
  }

  #runPostFilter(pod: PodInfo, diagnosis: Diagnosis, visited: number, nowMs: number): SchedulingDecision {
    const { profile } = this.#profileFor(pod.pod) as IndexedProfile
    const victims = findVictims(pod, this.cluster, diagnosis, this.#random, profile)
    if (victims.candidates.length > 0 && this.#hasExtenders(pod)) {
      this.#awaitingExtenders.add(pod.uid)
      return { kind: 'whichVictims', pod, victims, diagnosis, visited, news: this.#inFlightEvents.length }
    }
    return this.#applyPreemption(pod, diagnosis, preempt(victims), visited, nowMs)
  }

  #applyPreemption(
    pod: PodInfo,
    diagnosis: Diagnosis,
    preemption: Preemption,
    visited: number,
    nowMs: number
  ): SchedulingDecision {
    const { profile } = this.#profileFor(pod.pod) as IndexedProfile
    const { message: claimMessage = '', ...claimRelease } = profile.deallocates
      ? claimToFree(this.cluster, pod, diagnosis)
      : {}
    let postFilterMessage = ''
    if (preemption.node === undefined)
      postFilterMessage = [claimMessage, preemption.message].filter(text => text !== '').join(', ')
    else if (this.cluster.gates.has('RevisedPostFilterMessages'))
      postFilterMessage = `preemption: found a potential placement for pod on node ${preemption.node}, preempting ${preemption.victims.length} victims`
    // Nominations are updated before the pod is requeued, so that the resulting events wake other pods but not this
    // one.
    const nominations = this.#renominate(pod, preemption, nowMs)
    return {
      ...this.#unschedulable(pod, formatFitError(diagnosis, postFilterMessage), diagnosis.plugins, nowMs),
      visited,
      ...claimRelease,
      ...nominations
    }
  }

  #renominate(pod: PodInfo, preemption: Preemption, nowMs: number): Partial<UnschedulableDecision> {
    const { cluster } = this
    const before = cluster.nominationOf(pod.uid)
    if (preemption.node === undefined) {
      if (!preemption.clearNomination) return {}
      this.#unnominate(pod, nowMs)
      return before === undefined && nominationIn(pod) === '' ? {} : { nominatedNodeName: '' }
    }
    const { node, victims } = preemption
    const demoted = [...cluster.nominatedTo(node)].filter(({ priority }) => priority < pod.priority)
    if (before !== node) this.#unnominate(pod, nowMs)
    cluster.nominate(pod, node)
    for (const { uid } of victims) cluster.condemned.add(uid)
    for (const other of demoted) this.#unnominate(other, nowMs)
    return { nominatedNodeName: node, victims, demoted }
  }

  /**
   * Clears the pod's nomination. Unless the pod was assigned to that node, this counts as a pod leaving it, which
   * requeues the pods that it blocked and the pod itself.
   */
  #unnominate(pod: PodInfo, nowMs: number, assignedNode?: string): void {
    const nominatedNode = this.cluster.nominationOf(pod.uid)
    if (nominatedNode === undefined) return
    this.cluster.clearNomination(pod.uid)
    if (nominatedNode !== assignedNode) this.handleEvent({ type: 'podGone', pod, wasNominated: true }, nowMs)
  }

  #unschedulable(pod: PodInfo, message: string, plugins: ReadonlySet<string>, nowMs: number): UnschedulableDecision {
    this.queue.unschedulable(pod.uid, plugins, nowMs)
    this.helpfulChanges.recordFailure(pod.uid, plugins)
    return { kind: 'unschedulable', pod, message, nominatedNodeName: undefined, victims: [], demoted: [], visited: 0 }
  }

  /** Returns the name of the plugin that gates the pod, if any. */
  #gatingPluginOf(pod: PodInfo): string | undefined {
    return this.#profileFor(pod.pod)?.profile.plugins.find(({ holds }) => holds?.(pod, this.cluster))?.name
  }

  // Informer events ------------------------------------------------------------------------------------

  podSet(object: Pod, nowMs: number): void {
    const phase = object.status?.phase
    if (phase === 'Succeeded' || phase === 'Failed') return this.podDeleted(object, nowMs)
    const pod = podInfo(object)
    const nodeName = object.spec.nodeName ?? ''
    if (nodeName !== '') return this.#handleAssignedPod(pod, nodeName, nowMs)
    if (this.cluster.placement(pod.uid) !== undefined) {
      // The pod is being bound or was just bound. The update matters only if the binding fails.
      if (this.queue.get(pod.uid) !== undefined) this.queue.set(pod, nowMs)
      return
    }
    if (pod.terminating) return this.podDeleted(object, nowMs)
    if (this.#profileFor(object) === undefined) return this.#ignorePod(object, nowMs)
    this.#syncNomination(pod, nowMs)
    const before = this.#isWaiting(pod.uid) ? this.queue.get(pod.uid)?.pod : undefined
    this.queue.set(pod, nowMs)
    if (this.queue.get(pod.uid)?.queueState === 'gated' && !isGated(pod)) this.#observer?.podLacksClaims(object)
    if (before === undefined || this.#isWaiting(pod.uid)) return
    this.helpfulChanges.recordOwnChange(
      pod.uid,
      isGated(before) ? lastChangeOf(object, 'gates') : this.helpfulChanges.current
    )
  }

  #isWaiting(uid: string): boolean {
    const state = this.queue.get(uid)?.queueState
    return state === 'gated' || state === 'unschedulable'
  }

  #ignorePod(object: Pod, nowMs: number): void {
    this.#removePod(object, nowMs)
    this.#ignoredPods.set(uidOf(object), object)
    this.#observer?.podIgnored(object)
  }

  #endWait(object: Pod, uid: string): void {
    this.#ignoredPods.delete(uid)
    this.helpfulChanges.forget(uid)
    this.#observer?.podLeft(object)
  }

  /**
   * Adopts the nomination in the pod's status, which other components may also set. A local nomination that has not
   * been written yet takes precedence.
   */
  #syncNomination(pod: PodInfo, nowMs: number): void {
    const { cluster } = this
    const cached = cluster.nominationOf(pod.uid) ?? ''
    const previous = this.queue.get(pod.uid)
    const isNewer = previous !== undefined && nominationIn(previous.pod) !== cached
    const desired = isNewer ? cached : nominationIn(pod)
    if (desired !== cached) this.#unnominate(pod, nowMs)
    if (desired !== '') cluster.nominate(pod, desired)
  }

  podDeleted(object: Pod, nowMs: number): void {
    this.#endWait(object, uidOf(object))
    this.#removePod(object, nowMs)
  }

  #removePod(object: Pod, nowMs: number): void {
    const uid = uidOf(object)
    this.queue.delete(uid)
    this.cluster.condemned.delete(uid)
    const placement = this.cluster.deletePod(uid)
    if (placement !== undefined) this.handleEvent({ type: 'podGone', pod: placement.pod }, nowMs)
    if (this.cluster.nominationOf(uid) !== undefined) this.#unnominate(podInfo(object), nowMs)
  }

  nodeSet(object: Node, nowMs: number): void {
    const { cluster } = this
    const name = object.metadata.name ?? ''
    const before = cluster.setNode(object)
    const node = cluster.node(name)
    if (node === undefined) return
    if (before === undefined) this.handleEvent({ type: 'nodeAdded', node }, nowMs)
    else if (before !== node.facts) this.handleEvent({ type: 'nodeUpdated', node, before }, nowMs)
  }

  nodeDeleted(name: string, nowMs: number): void {
    const before = this.cluster.node(name)?.facts
    this.cluster.deleteNode(name)
    if (before !== undefined) this.handleEvent({ type: 'nodeDeleted', before }, nowMs)
  }

  #handleAssignedPod(pod: PodInfo, nodeName: string, nowMs: number): void {
    const { cluster } = this
    const before = cluster.placement(pod.uid)
    const previous = before?.pod
    this.queue.delete(pod.uid)
    if (before === undefined || before.assumed) this.#endWait(pod.pod, pod.uid)
    cluster.setPod(pod, nodeName)
    this.#unnominate(pod, nowMs, nodeName)
    if (before === undefined || previous === undefined || before.assumed)
      this.handleEvent({ type: 'podAssigned', pod }, nowMs)
    else if (hasRelevantChange(pod, previous)) this.handleEvent({ type: 'podUpdated', pod, before: previous }, nowMs)
  }

  /** Returns the named plugin as it is configured in the pod's profile. */
  pluginOf({ pod }: PodInfo, name: string): Plugin | undefined {
    return this.#profileFor(pod)?.plugins.get(name)
  }

  /** Returns undefined if the pod belongs to another scheduler. */
  #profileFor({ spec }: Pod): IndexedProfile | undefined {
    return this.#profiles.get(spec.schedulerName ?? defaultSchedulerName)
  }

  /** Requeues the pods that the event may help. */
  handleEvent(event: ClusterEvent, nowMs: number): void {
    if (this.#awaitingExtenders.size > 0 && this.#inFlightEvents.length < inFlightEventsMax)
      this.#inFlightEvents.push(event)
    this.helpfulChanges.recordEvent(event)
    this.queue.wake(({ pod, plugins }) => this.#helps(event, pod, plugins), nowMs)
  }

  #helps(event: ClusterEvent, pod: PodInfo, plugins: ReadonlySet<string>): boolean {
    // A nominated pod never blocked pods with a higher priority.
    if (event.type === 'podGone' && event.wasNominated === true && event.pod.priority < pod.priority) return false
    const isTaintChange = event.type === 'nodeUpdated' && event.node.facts.taints !== event.before.taints
    if (isTaintChange && [...plugins].some(name => !pluginsWithOwnTaintHint.includes(name))) return true
    const profilePlugins = this.#profileFor(pod.pod)?.plugins
    for (const name of plugins) if (profilePlugins?.get(name)?.helpedBy?.(event, pod, this.cluster) ?? true) return true
    return false
  }
}

/**
 * Upstream retries a pod after every change of a node's taints, unless only these plugins rejected it. That is how a
 * preemptor loses its nomination as soon as its node dies.
 */
const pluginsWithOwnTaintHint = ['TaintToleration', 'NodeUnschedulable', 'PodTopologySpread', 'NodeVolumeLimits']

const nominationIn = ({ pod }: PodInfo): string => pod.status?.nominatedNodeName ?? ''

/** Returns whether an assigned pod changed in a way that matters to plugins. */
function hasRelevantChange(pod: PodInfo, before: PodInfo): boolean {
  const { requests } = pod
  if (pod.terminating !== before.terminating) return true
  if (requests.milliCpu !== before.requests.milliCpu || requests.memory !== before.requests.memory) return true
  return JSON.stringify(pod.labels) !== JSON.stringify(before.labels)
}
