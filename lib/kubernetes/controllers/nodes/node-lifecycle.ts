// The node lifecycle controller detects nodes that have stopped sending heartbeats. It updates their conditions and
// taints, and marks their pods as not ready. It also starts the taint eviction, node IPAM and TTL controllers.
//
// NoSchedule taints follow a node's conditions at once, and NoExecute taints only after a periodic health check. These
// evict pods, so they are applied to a limited number of nodes per second in each zone. None are applied while every
// zone is down, because the problem is then more likely the connection to the control plane (upstream's disruption
// modes). As upstream, a new controller first removes every NoExecute taint, and then applies them again at that rate.

import { type Attribution, type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiResult, indexers, lastChangeOf, resources } from '../../client/index.js'
import type { Node, Pod, Taint } from '../../kinds/index.js'
import { findCondition, formatTime, parseTime, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import {
  computeZoneState,
  countsInZone,
  evictionsPerSecond,
  type Heartbeat,
  isEvictionTaint,
  markConditionsUnknown,
  observeHeartbeat,
  planNodeTaints,
  readyStatus,
  zoneOf
} from './node-health.js'
import { startNodeIpam } from './node-ipam.js'
import {
  attributeFirstSight,
  attributeTaints,
  attributeUnreachable,
  holdOfTaint,
  type ZoneHealth
} from './node-reasons.js'
import { startTtlController } from './node-ttl.js'
import { TaintEvictionController } from './taint-eviction.js'

export const nodeLifecycleController: ControllerDefinition = {
  name: 'node-lifecycle-controller',
  serviceAccount: 'node-controller',
  queueName: 'node_lifecycle_controller',
  start: scope => new NodeLifecycleController(scope)
}

const leaseNamespace = 'kube-node-lease'
const workers = 8
const markRetry = { attemptsMax: 5, delayMs: 20 }
/** Upstream adds NoExecute taints this often. If a health check takes longer, it uses the zones' earlier rates. */
const taintPassMs = 100
/** A busy computer can delay a check by seconds, which is no pause, however short the grace period is. */
const pauseMsMin = 30_000

interface ZoneRateLimiter {
  tokens: number
  lastRefillMs: number
  perSecond: number
  /** Whether the zone's nodes lose their NoExecute taints, because every zone is down. */
  isSuspended: boolean
  /** The size of the zone at the last health check, and its nodes that were not ready. */
  nodeCount: number
  failed: readonly Node[]
}

const hasEvictionTaint = ({ spec }: Node): boolean => spec?.taints?.some(isEvictionTaint) === true

function refill(zone: ZoneRateLimiter, nowMs: number): void {
  zone.tokens = Math.min(1, zone.tokens + (Math.max(0, nowMs - zone.lastRefillMs) / 1000) * zone.perSecond)
  zone.lastRefillMs = nowMs
}

const hasReported = (node: Node): boolean => findCondition(node.status?.conditions, 'Ready') !== undefined

class NodeLifecycleController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #nodes
  readonly #leases
  readonly #pods
  readonly #queue
  readonly #heartbeats = new Map<string, Heartbeat>()
  readonly #zones = new Map<string, ZoneRateLimiter>()
  readonly #registered = new Map<string, string>() // Maps node names to UIDs.
  readonly #lastStatuses = new Map<string, string>() // The status of each node's Ready condition at its last reconcile.
  /**
   * The status at the last health check, for nodes whose NoExecute taints may have to change. It holds until the status
   * changes.
   */
  readonly #checkedStatuses = new Map<string, string>()
  /** The unreachable nodes whose pods still have to be marked as not ready. */
  readonly #nodesWithPodsToMark = new Set<string>()
  /** The nodes that already had a NoExecute taint when this controller registered them, until it is removed. */
  readonly #nodesToUntaint = new Set<string>()
  #allZonesDown = false
  #isCheckingHealth = false
  #isBeforeTaintPass = false
  /**
   * The clock that measures a node's silence. As upstream's, it is monotonic, so setting the time of day does not move
   * it. Its speed follows `clock scale`, as that of the checks and of the kubelets' heartbeats does.
   */
  #monitoredMs = 0
  #nextCheckMs = 0

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('node-controller')
    this.#queue = scope.loop({ workers, reconcile: name => this.#reconcile(name) })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#leases = scope.informer({ resource: resources.leases })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { node: indexers.node } })
    this.#nodes.addHandler({
      add: ({ metadata }) => this.#queue.add(metadata.name ?? ''),
      update: (_, { metadata }) => this.#queue.add(metadata.name ?? ''),
      delete: node => this.#forgetNode(node)
    })
    // A pod may be bound to a node that is already unreachable. As upstream, other pod updates are ignored. If the
    // kubelet is in fact alive, it and this controller would otherwise overwrite the Ready condition in an endless
    // loop.
    this.#pods.addHandler({
      add: pod => this.#handlePodAssigned(pod),
      update: (old, pod) => (old.spec.nodeName === pod.spec.nodeName ? undefined : this.#handlePodAssigned(pod))
    })
    new TaintEvictionController(scope, this.#pods, this.#nodes)
    if (scope.options.nodeRangeFamilies.length > 0) startNodeIpam(scope, this.#nodes)
    startTtlController(scope, this.#nodes)
    scope.ctx.run(this.#monitorNodeHealth())
  }

  // Checks the health of all nodes periodically, like upstream's monitorNodeHealth. Leases are read only here, so their
  // frequent renewals cause no extra work.
  *#monitorNodeHealth(): Flow<void> {
    const { ctx, options } = this.#scope
    for (let { nowMs, clusterMs } = ctx; ;) {
      this.#nextCheckMs = ctx.clusterMs + options.nodeMonitorPeriodMs
      const asleepAtMs = ctx.nowMs
      yield { step: 'sleep', clock: 'cluster', delayMs: options.nodeMonitorPeriodMs }
      const wasPaused = ctx.nowMs - asleepAtMs > Math.max(options.nodeMonitorGracePeriodMs, pauseMsMin)
      const elapsedMs = Math.min(ctx.nowMs - nowMs, ctx.clusterMs - clusterMs)
      this.#monitoredMs += Math.max(options.nodeMonitorPeriodMs, elapsedMs)
      if (ctx.clusterMs < clusterMs) this.#acceptEarlierRenewals()
      nowMs = ctx.nowMs
      clusterMs = ctx.clusterMs
      if (this.#scope.synced) yield* this.#checkHealth(wasPaused)
    }
  }

  /** After the clock was set back, a Lease's next renewal is earlier than its last one. */
  #acceptEarlierRenewals(): void {
    for (const [name, heartbeat] of this.#heartbeats)
      this.#heartbeats.set(name, { ...heartbeat, renewTime: this.#renewTimeOf(name), acceptsEarlier: true })
  }

  /** After a pause, upstream's check runs before its watch has caught up, and so finds every Lease old. */
  *#checkHealth(wasPaused = false): Flow<void> {
    if (this.#isCheckingHealth) return
    this.#isCheckingHealth = true
    this.#registerNodes()
    const responsive: Node[] = []
    const unresponsive: Node[] = []
    for (const node of this.#nodes.store.values())
      (this.#isHeartbeatOverdue(node, wasPaused) ? unresponsive : responsive).push(node)
    const unchecked = unresponsive.toReversed()
    const checkers = unresponsive.slice(0, workers).map(() => this.#markNodes(unchecked))
    const pass = checkers.length === 0 ? undefined : this.#scope.ctx.run(this.#taintDuringCheck(unresponsive))
    this.#updateZoneStates(responsive.concat(...(yield* this.#scope.all(checkers))))
    pass?.cancel()
    this.#isBeforeTaintPass = false
    this.#isCheckingHealth = false
    this.#checkedStatuses.clear()
    // The cache is read again because a node may have changed during this check. It may not yet show this check's own
    // writes.
    const overdue = new Set(unresponsive)
    for (const node of this.#nodes.store.values()) this.#queueCheckedNode(node, overdue.has(node))
  }

  /** As upstream, the nodes get their turns for a NoExecute taint in the order in which the check took them. */
  *#taintDuringCheck(unresponsive: readonly Node[]): Flow<void> {
    this.#isBeforeTaintPass = true
    yield* sleep('cluster', taintPassMs)
    this.#isBeforeTaintPass = false
    for (const { name = '' } of unresponsive.map(({ metadata }) => metadata))
      if (this.#checkedStatuses.has(name)) this.#queue.add(name)
  }

  /**
   * Takes unresponsive nodes from the list, and marks each of them and then its pods. As upstream, the nodes of a large
   * outage therefore become NotReady only as fast as the rate limit lets their pods follow.
   */
  *#markNodes(unchecked: Node[]): Flow<Node[]> {
    const checked: Node[] = []
    for (let node = unchecked.pop(); node !== undefined; node = unchecked.pop()) {
      const marked = yield* this.#markNodeUnknown(node)
      checked.push(marked)
      if (readyStatus(node) !== 'True' || readyStatus(marked) === 'True') continue
      const { name = '', uid = '' } = node.metadata
      this.#queueCheckedNode(marked, true)
      const message = `Node ${name} status is now: NodeNotReady`
      this.#recorder.event({ kind: 'Node', name, uid }, 'Normal', 'NodeNotReady', message)
      const succeeded = yield* this.#markPodsNotReady(marked)
      if (!succeeded) this.#nodesWithPodsToMark.add(name)
    }
    return checked
  }

  #queueCheckedNode(node: Node, isUnresponsive: boolean): void {
    const status = isUnresponsive ? 'Unknown' : readyStatus(node)
    if (status === 'True' && !hasEvictionTaint(node)) return
    this.#checkedStatuses.set(node.metadata.name ?? '', status)
    this.#queue.add(node.metadata.name ?? '')
  }

  /**
   * Records events for added and removed nodes, so that `kubectl describe node` shows when the controller started
   * monitoring a node. An added node loses its NoExecute taint.
   */
  #registerNodes(): void {
    const recordEvent = (name: string, uid: string, reason: string, message: string): void =>
      this.#recorder.event({ kind: 'Node', name, uid }, 'Normal', reason, `Node ${name} event: ${message}`)
    for (const [name, uid] of this.#registered) {
      if (this.#nodes.store.get(name) !== undefined) continue
      this.#registered.delete(name)
      recordEvent(name, uid, 'RemovingNode', `Removing Node ${name} from Controller`)
    }
    for (const node of this.#nodes.store.values()) {
      const { name = '', uid = '' } = node.metadata
      if (this.#registered.has(name)) continue
      this.#registered.set(name, uid)
      if (hasEvictionTaint(node)) this.#nodesToUntaint.add(name)
      recordEvent(name, uid, 'RegisteredNode', `Registered Node ${name} in Controller`)
    }
  }

  #handlePodAssigned({ spec: { nodeName: name = '' } }: Pod): void {
    if (this.#lastStatuses.get(name) !== 'Unknown') return
    this.#nodesWithPodsToMark.add(name)
    this.#queue.add(name)
  }

  #forgetNode(node: Node): void {
    const { name = '' } = node.metadata
    this.#scope.holds.set(node, undefined)
    this.#heartbeats.delete(name)
    this.#lastStatuses.delete(name)
    this.#checkedStatuses.delete(name)
    this.#nodesToUntaint.delete(name)
    this.#nodesWithPodsToMark.delete(name)
  }

  *#reconcile(name: string): Flow<ReconcileResult> {
    const node = this.#nodes.store.get(name)
    if (node === undefined) return 'done'
    // Upstream checks as soon as it starts, so the evictions that are under way must not go on for a whole period.
    const isEvicting = readyStatus(node) !== 'True' && hasEvictionTaint(node)
    if (isEvicting && this.#registered.size === 0) this.#scope.ctx.run(this.#checkHealth())
    if (this.#nodesToUntaint.has(name)) return yield* this.#removeInheritedTaint(node)
    if (!(yield* this.#syncTaints(node))) return 'retry'
    const status = readyStatus(node)
    const lastStatus = this.#lastStatuses.get(name)
    this.#lastStatuses.set(name, status)
    // As upstream, the pods of a node that reports False keep their readiness, even if the node then falls silent.
    if (status === 'True') this.#nodesWithPodsToMark.delete(name)
    else if (status === 'Unknown' && lastStatus === undefined) this.#nodesWithPodsToMark.add(name)
    if (!this.#nodesWithPodsToMark.delete(name) || (yield* this.#markPodsNotReady(node))) return 'done'
    this.#nodesWithPodsToMark.add(name)
    return 'retry'
  }

  #renewTimeOf(name: string): string {
    return this.#leases.store.get(`${leaseNamespace}/${name}`)?.spec?.renewTime ?? ''
  }

  /** Records the node's latest heartbeat. Returns true if there has been none within the grace period. */
  #isHeartbeatOverdue(node: Node, wasPaused: boolean): boolean {
    const { ctx, options } = this.#scope
    const name = node.metadata.name ?? ''
    const nowMs = this.#monitoredMs
    const known = this.#heartbeats.get(name)
    const lastHeartbeat =
      (wasPaused ? known : undefined) ?? observeHeartbeat(known, node, this.#renewTimeOf(name), nowMs)
    this.#heartbeats.set(name, lastHeartbeat)
    const graceMs = hasReported(node) ? options.nodeMonitorGracePeriodMs : options.nodeStartupGracePeriodMs
    // For a node that has never reported its status, the grace period starts at its creation.
    const createdMs = hasReported(node) ? undefined : parseTime(node.metadata.creationTimestamp ?? '')
    if (createdMs !== undefined && ctx.clusterMs >= createdMs + graceMs) return true
    // The comparison is inclusive so that the check at the end of the grace period gives the same result with exact
    // virtual timers as with real timers, which fire slightly late.
    return nowMs >= lastHeartbeat.seenMs + graceMs
  }

  /** Returns the updated node, or the original if nothing was written. As upstream, a failure is retried at once. */
  *#markNodeUnknown(node: Node): Flow<Node> {
    for (let attempt = 1, latest = node; ; attempt++) {
      const marked = yield* this.#writeUnknown(latest)
      if (marked !== undefined || attempt === markRetry.attemptsMax) return marked ?? node
      const live = yield* this.#scope.client.get(resources.nodes, node.metadata)
      if (!live.ok || !this.#isHeartbeatOverdue(live.value, false)) return node
      latest = live.value
      yield* sleep('monotonic', markRetry.delayMs)
    }
  }

  /** Sets the node's conditions to Unknown. Returns undefined if that write fails. */
  *#writeUnknown(node: Node): Flow<Node | undefined> {
    const { ctx, client } = this.#scope
    const conditions = markConditionsUnknown(node, ctx.clusterMs)
    if (conditions === node.status?.conditions) return node
    if (this.#scope.gates.has('NodeControllerLeaseCircuitBreaker') && !(yield* this.#isLeaseCurrent(node))) return node
    const { name = '' } = node.metadata
    const silentMs = this.#monitoredMs - (this.#heartbeats.get(name)?.seenMs ?? this.#monitoredMs)
    const why = attributeUnreachable(node, this.#leases.store.get(`${leaseNamespace}/${name}`), silentMs, ctx.clusterMs)
    const unreachable = { ...node, status: { ...node.status, conditions: [...conditions] } }
    const result = yield* this.#scope.because(why, client.updateStatus(resources.nodes, unreachable))
    return result.ok ? result.value : undefined
  }

  /**
   * Returns whether the informer has the node's latest Lease. A lagging watch must not make a node appear unresponsive.
   */
  *#isLeaseCurrent({ metadata: { name } }: Node): Flow<boolean> {
    const cached = this.#leases.store.get(`${leaseNamespace}/${name}`)
    const live = yield* this.#scope.client.get(resources.leases, { namespace: leaseNamespace, name })
    return live.ok
      ? live.value.metadata.resourceVersion === cached?.metadata.resourceVersion
      : live.error.reason === 'NotFound'
  }

  // Taints ------------------------------------------------------------------------------------------

  *#syncTaints(node: Node): Flow<boolean> {
    const { ctx } = this.#scope
    const isChecked = this.#checkedStatuses.get(node.metadata.name ?? '') === readyStatus(node)
    if (!isChecked) this.#awaitHealthCheck(node)
    const mayEvict = isChecked ? this.#acquireEvictionPermit(node) : undefined
    const taints = planNodeTaints(node, mayEvict, ctx.clusterMs)
    if (mayEvict !== undefined || readyStatus(node) === 'True')
      this.#publishHold(node, mayEvict === false && hasReported(node))
    if (semanticEqual(taints, node.spec?.taints)) return true
    const why = attributeTaints(node, taints, this.#zones.get(zoneOf(node)))
    const result = yield* this.#writeTaints(node, taints, why)
    const zone = this.#zones.get(zoneOf(node))
    // A failed write returns the token that it has spent, so that the retry does not wait for the rate limiter.
    if (!result.ok && zone !== undefined && mayEvict && !hasEvictionTaint(node)) zone.tokens = 1
    return result.ok || result.error.reason === 'NotFound'
  }

  *#removeInheritedTaint(node: Node): Flow<ReconcileResult> {
    const { name = '' } = node.metadata
    if (hasEvictionTaint(node)) {
      const taints = planNodeTaints(node, false, this.#scope.ctx.clusterMs)
      const result = yield* this.#writeTaints(node, taints, attributeFirstSight(node))
      if (!result.ok) return 'retry'
    }
    this.#nodesToUntaint.delete(name)
    this.#queue.add(name)
    return 'done'
  }

  #writeTaints({ metadata }: Node, taints: readonly Taint[], why: Attribution): Flow<ApiResult<Node>> {
    const { uid, resourceVersion, name } = metadata
    const patch = { metadata: { uid, resourceVersion }, spec: { taints } }
    return this.#scope.because(why, this.#scope.client.patch(resources.nodes, { name }, patch))
  }

  #publishHold(node: Node, isDenied: boolean): void {
    const zone = this.#zones.get(zoneOf(node))
    if (!isDenied || readyStatus(node) === 'True' || zone === undefined) return this.#scope.holds.set(node, undefined)
    this.#scope.holds.set(node, holdOfTaint(zone))
  }

  /** Lets `settled()` pass the time until the next health check, if that will act on what the node has reported. */
  #awaitHealthCheck(node: Node): void {
    const status = readyStatus(node)
    const isPending = status === 'False' || (status === 'True' && hasEvictionTaint(node))
    if (!isPending || this.#isCheckingHealth) return
    this.#queue.addAwaited(node.metadata.name ?? '', Math.max(0, this.#nextCheckMs - this.#scope.ctx.clusterMs) + 1)
  }

  /**
   * Returns whether the node should have a NoExecute taint. An unready node keeps an existing taint unless every zone
   * is down. Adding a taint consumes a token from the zone's rate limiter.
   */
  #acquireEvictionPermit(node: Node): boolean {
    const zone = this.#zones.get(zoneOf(node))
    if (readyStatus(node) === 'True' || zone?.isSuspended === true) return false
    if (!hasReported(node)) return false
    if (hasEvictionTaint(node)) return true
    // The node is queued again when the health check completes.
    if (zone === undefined || this.#isBeforeTaintPass) return false
    refill(zone, this.#scope.ctx.clusterMs)
    if (zone.perSecond > 0 && zone.tokens >= 1) {
      zone.tokens = 0
      return true
    }
    if (zone.perSecond > 0)
      this.#queue.addAfter(node.metadata.name ?? '', ((1 - zone.tokens) / zone.perSecond) * 1000 + 1, 'cluster')
    return false
  }

  #updateZoneStates(nodes: readonly Node[]): void {
    const { options, ctx } = this.#scope
    const counts = new Map<string, { ready: number; failed: Node[] }>()
    for (const node of nodes) {
      const count = counts.getOrInsert(zoneOf(node), { ready: 0, failed: [] })
      if (!countsInZone(node)) continue
      if (readyStatus(node) === 'True') count.ready++
      else count.failed.push(node)
    }
    const counted = [...counts.values()].filter(({ ready, failed }) => ready + failed.length > 0)
    const allDown = counted.length > 0 && counted.every(({ ready }) => ready === 0)
    if (allDown !== this.#allZonesDown)
      ctx.log(allDown ? 'every zone is down: no evictions' : 'zones are back: evictions go on')
    // The fault may have been the control plane's, so every node gets a whole grace period to show that it is alive.
    if (this.#allZonesDown && !allDown)
      for (const [name, heartbeat] of this.#heartbeats)
        this.#heartbeats.set(name, { ...heartbeat, seenMs: this.#monitoredMs })
    this.#allZonesDown = allDown
    for (const zone of this.#zones.keys()) if (!counts.has(zone)) this.#zones.delete(zone)
    for (const [name, { ready, failed }] of counts) {
      const notReady = failed.length
      const isSuspended = allDown && notReady > 0
      const state = computeZoneState(ready, notReady, options.unhealthyZoneThreshold)
      const perSecond = evictionsPerSecond(state, isSuspended, ready + notReady, options)
      this.#setZoneRate(name, { perSecond, isSuspended, nodeCount: ready + notReady, failed })
    }
  }

  #setZoneRate(name: string, health: ZoneHealth): void {
    const { perSecond, isSuspended, nodeCount, failed } = health
    const nowMs = this.#scope.ctx.clusterMs
    const zone = this.#zones.getOrInsertComputed(name, () => ({ tokens: 1, lastRefillMs: nowMs, ...health }))
    zone.isSuspended = isSuspended
    zone.nodeCount = nodeCount
    zone.failed = failed
    if (zone.perSecond === perSecond) return
    refill(zone, nowMs)
    // As upstream, a new rate starts with a whole wait, unless the old one allowed an eviction at that moment.
    if (zone.perSecond === 0 || zone.tokens < 1) zone.tokens = 0
    zone.perSecond = perSecond
  }

  // Pods --------------------------------------------------------------------------------------------

  /**
   * Marks the node's pods as not ready, so that Services stop routing to them. An unreachable kubelet cannot do this
   * itself.
   */
  *#markPodsNotReady(node: Node): Flow<boolean> {
    const { client, ctx } = this.#scope
    const { name = '' } = node.metadata
    ctx.attribution = { reason: 'its node was unreachable', causes: [lastChangeOf(node, 'Ready')] }
    let succeeded = true
    for (const pod of this.#pods.store.byIndex('node', name)) {
      if (!isPodReady(pod) || isPodTerminal(pod)) continue
      const condition = { type: 'Ready', status: 'False', lastTransitionTime: formatTime(ctx.clusterMs) }
      // Upstream sends an update, so a pod that has changed since it was cached gives a conflict.
      const { uid, resourceVersion } = pod.metadata
      const patch = { metadata: { uid, resourceVersion }, status: { conditions: [condition] } }
      const result = yield* client.patch(resources.pods, pod.metadata, patch, {
        type: 'strategic',
        subresource: 'status'
      })
      if (!result.ok && result.error.reason === 'NotFound') continue
      succeeded &&= result.ok
      this.#recorder.event(pod, 'Warning', 'NodeNotReady', 'Node is not ready')
    }
    return succeeded
  }
}
