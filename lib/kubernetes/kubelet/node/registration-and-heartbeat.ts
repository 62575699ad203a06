// Maintains the Node object and its Lease: it registers the node, renews the Lease and reports the status. The flows
// run on the cluster clock, which Leases also use, so a node that stops renewing is detected after the same cluster
// time at any clock speed.
//
// A periodic check compares the node's status with the cached Node, which is out of date after a pause or a partition.
// So a node that returns renews its Lease at once, but reports Ready only at a later check.
//
// Like upstream's kubelet, the agent registers only once per start and does not recreate a Node that has been deleted.

import {
  type Attribution,
  because,
  type Cause,
  delay,
  type Flow,
  type FlowHandle,
  sleep,
  sleepBeforeRetry
} from '../../../runtime/actor/index.js'
import {
  type ApiClient,
  type ClientContext,
  type EventRecorder,
  type Informer,
  isAlreadyExists,
  isNotFound,
  resources
} from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { isRestrictedNodeLabel } from '../../names/index.js'
import { findCondition, formatMicroTime } from '../../object/index.js'
import type { ContainerRuntime } from '../container-runtime-interface.js'
import type { NodePressure, NodeProblem } from '../eviction/node-pressure.js'
import {
  conditionEvents,
  type KubeletNodeConfig,
  leaseDurationSeconds,
  leaseNamespace,
  newNode,
  nodeLabels,
  nodeLease,
  nodeStatus,
  nodeStatusChanged,
  type PluginStatus,
  podRanges,
  type ReportedProblem,
  stuckPressuresOf,
  withPlugins,
  withRuntime
} from './build-node-status-and-lease.js'
import { HeartbeatHistory } from './heartbeat-history.js'
import type { RuntimeHealth } from './runtime-health.js'
import { attributeNodeStatus } from './status-reasons.js'

/** The intervals of a node's periodic work, in cluster time. */
export interface NodeIntervals {
  readonly leaseRenewMs: number
  readonly statusCheckMs: number // How often the status is checked for changes.
  readonly statusReportMs: number // How often the status is written even if it has not changed.
}

export interface NodeAgentOptions extends NodeIntervals {
  readonly facts: KubeletNodeConfig
  readonly nodeCache: Informer<Node>
  readonly pressure: NodePressure
  readonly runtime: Pick<ContainerRuntime, 'status'>
  readonly runtimeHealth: RuntimeHealth
  /** Whether the machine has restarted, and not only its kubelet. */
  readonly isRebooted?: boolean
  /** Returns the fields that plugins contribute to the node's status. */
  readonly plugins?: () => PluginStatus
  /** Called once the Node exists and reports Ready. */
  readonly onRegistered?: () => void
}

export const nodeIntervalsDefault: NodeIntervals = {
  leaseRenewMs: 10_000,
  statusCheckMs: 10_000,
  statusReportMs: 300_000
}

export const resolveNodeIntervals = (overrides: Partial<NodeIntervals>): NodeIntervals => ({
  leaseRenewMs: overrides.leaseRenewMs ?? nodeIntervalsDefault.leaseRenewMs,
  statusCheckMs: overrides.statusCheckMs ?? nodeIntervalsDefault.statusCheckMs,
  statusReportMs: overrides.statusReportMs ?? nodeIntervalsDefault.statusReportMs
})

const leaseTimeoutMs = 10_000
/** Upstream backs off like this while it cannot register, or cannot reach its Lease. */
const retryMs = { min: 200, max: 7_000 }
const leaseJitter = 0.04
/** Upstream's `nodeStatusUpdateRetry`. */
const statusAttemptsMax = 5
/** Upstream's kubelet reports the node's status with the client of its heartbeats, which alone has a timeout. */
const statusTimeoutMs = 10_000
/** A renewal is due at one of this many moments in a period, so that many nodes share the work of the store. */
const momentsPerPeriod = 100
const pauseMsMin = 5_000 // A timer that is this late shows that the kubelet was paused.
/** A check that follows a pause this closely would see the Node from before it. */
const staleAfterPauseMs = 1_000
const started: Attribution = { reason: 'it had started', causes: [] }

const isUnreachable = ({ status }: Node): boolean =>
  findCondition(status?.conditions, 'Ready')?.reason === 'NodeStatusUnknown'

export class NodeAgent {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #recorder: EventRecorder
  readonly #options: NodeAgentOptions
  readonly #heartbeats: HeartbeatHistory
  #uid: string | undefined
  #reportedAtMs = 0
  #hasRenewed = false
  #checkedAtMs = 0 // When the last periodic check was due.
  #resumedAtMs = Number.NEGATIVE_INFINITY // When the last pause ended, on the monotonic clock.
  #bootId: string
  #isUnschedulable = false
  #annotationWarning: string | undefined // It is recorded only when it changes.
  #isChecking = false
  #flows: FlowHandle[] = []

  constructor(ctx: ClientContext, client: ApiClient, recorder: EventRecorder, options: NodeAgentOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#recorder = recorder
    this.#options = options
    this.#heartbeats = new HeartbeatHistory(ctx, options.facts.name)
    this.#bootId = options.facts.ids.boot
  }

  get registered(): boolean {
    return this.#uid !== undefined
  }

  start(): void {
    this.#flows = [this.#ctx.run(this.#maintainNode())]
  }

  /** Checks the node's status without waiting for the next period. */
  requestStatusUpdate(): void {
    if (this.registered) this.#ctx.run(this.#check())
  }

  stop(): void {
    for (const run of this.#flows) run.cancel()
  }

  *#maintainNode(): Flow<void> {
    let registration = yield* this.#register()
    this.#flows.push(this.#ctx.run(this.#maintainLease()))
    for (let delayMs = retryMs.min; registration === undefined; delayMs = Math.min(2 * delayMs, retryMs.max)) {
      yield* sleepBeforeRetry(delayMs)
      registration = yield* this.#register()
    }
    this.#options.onRegistered?.()
    this.#recordEvent('Starting', 'Starting kubelet.')
    if (registration.existing !== undefined) this.#recordRestartEvents(registration.existing)
    this.#options.nodeCache.addHandler({ update: (old, node) => this.#handleNodeChange(old, node) })
    for (;;) {
      yield* this.#sleep(this.#options.statusCheckMs)
      this.#checkedAtMs = this.#ctx.clusterMs
      if (this.#ctx.nowMs - this.#resumedAtMs > staleAfterPauseMs) yield* this.#checkCachedNode()
    }
  }

  /** Sleeps on the cluster clock, and notices if the kubelet was paused meanwhile. */
  *#sleep(delayMs: number): Flow<void> {
    const { nowMs } = this.#ctx
    yield* sleep('cluster', delayMs)
    const sleptMs = this.#ctx.nowMs - nowMs
    if (sleptMs < delayMs + pauseMsMin) return
    this.#resumedAtMs = this.#ctx.nowMs
    this.#checkedAtMs = this.#ctx.clusterMs
  }

  #recordRestartEvents(existing: Node): void {
    const { facts, isRebooted } = this.#options
    // Upstream computes a new Node at every start, and records its pressure conditions as changes.
    this.#recordStatusEvents(conditionEvents([{ type: 'Ready', status: 'True' }], []))
    this.#recordEvent('NodeAllocatableEnforced', 'Updated Node Allocatable limit across pods')
    if (isRebooted === true && existing.status?.nodeInfo?.bootID)
      this.#recordEvent('Rebooted', `Node ${facts.name} has been rebooted, boot id: ${this.#bootId}`, 'Warning')
  }

  #recordStatusEvents(reasons: readonly string[]): void {
    for (const reason of reasons) this.#recordEvent(reason, `Node ${this.#options.facts.name} status is now: ${reason}`)
  }

  #recordEvent(reason: string, message: string, type: 'Normal' | 'Warning' = 'Normal'): void {
    const { name } = this.#options.facts
    this.#recorder.event({ kind: 'Node', name, uid: name }, type, reason, message)
  }

  /** Returns undefined if it fails. `existing` is the Node that an earlier start has left. */
  *#register(): Flow<{ readonly existing?: Node } | undefined> {
    const { facts, isRebooted } = this.#options
    const nowMs = this.#ctx.clusterMs
    const creation = because(this.#ctx, started, this.#client.create(resources.nodes, newNode(facts, nowMs)))
    const created = yield* this.#heartbeats.send('could not register its node', creation)
    if (created.ok) {
      this.#uid = created.value.metadata.uid ?? ''
      this.#reportedAtMs = nowMs
      return {}
    }
    if (!isAlreadyExists(created)) {
      this.#ctx.log('cannot register', {
        node: facts.name,
        reason: created.error.reason,
        message: created.error.message
      })
      return undefined
    }
    const labels = Object.entries(nodeLabels(facts)).filter(([key]) => !isRestrictedNodeLabel(key))
    const patch = { metadata: { labels: Object.fromEntries(labels) }, spec: podRanges(facts) }
    const found = yield* this.#client.get(resources.nodes, { name: facts.name })
    if (!found.ok) return undefined
    // A podCIDR, once set, does not change.
    const allowedPatch = found.value.spec?.podCIDR === undefined ? patch : { metadata: patch.metadata }
    const patched = yield* this.#client.patch(resources.nodes, { name: facts.name }, allowedPatch)
    if (!patched.ok) return undefined
    this.#uid = patched.value.metadata.uid ?? ''
    // The Node is the only record of the boot ID that outlasts the kubelet.
    this.#bootId =
      isRebooted === true
        ? `${facts.name}-${Math.floor(nowMs).toString(36)}`
        : found.value.status?.nodeInfo?.bootID || this.#bootId
    return (yield* this.#report(patched.value, true)) === 'done' ? { existing: found.value } : undefined
  }

  *#report(node: Node, force = false): Flow<'done' | 'refused'> {
    const { facts, statusReportMs, pressure, runtimeHealth } = this.#options
    const nowMs = this.#ctx.clusterMs
    const { pressures, warning } = stuckPressuresOf(node)
    if (warning !== undefined && warning !== this.#annotationWarning)
      this.#recordEvent('InvalidAnnotation', warning, 'Warning')
    this.#annotationWarning = warning
    const problems = [...pressure.problems(nowMs), ...pressures]
    const runtimeCauses = runtimeHealth.outageCauses()
    const reported: readonly ReportedProblem[] =
      runtimeCauses.length > 0 ? [...problems, 'runtime', ...runtimeHealth.relistProblems()] : problems
    this.#uid = node.metadata.uid ?? ''
    const isUnschedulable = node.spec?.unschedulable === true
    if (isUnschedulable !== this.#isUnschedulable)
      this.#recordStatusEvents([isUnschedulable ? 'NodeNotSchedulable' : 'NodeSchedulable'])
    this.#isUnschedulable = isUnschedulable
    this.#recordStatusEvents(conditionEvents(node.status?.conditions, reported))
    const config = { ...facts, ids: { ...facts.ids, boot: this.#bootId } }
    const baseStatus = withRuntime(nodeStatus(config, node, nowMs, reported), this.#options.runtime.status)
    const status = withPlugins(baseStatus, this.#options.plugins?.())
    if (!force && nowMs - this.#reportedAtMs < statusReportMs && !nodeStatusChanged(node.status, status)) return 'done'
    // A strategic merge uses the address type as its key, which would collapse two addresses of one type. The patch
    // therefore replaces the list (upstream's fixupPatchForNodeStatusAddresses).
    const patch = { status: { ...status, addresses: [...(status.addresses ?? []), { $patch: 'replace' }] } }
    const write = this.#client.patch(resources.nodes, { name: facts.name }, patch, {
      type: 'strategic',
      subresource: 'status',
      timeoutMs: statusTimeoutMs
    })
    const why = force ? started : this.#attributeStatus(node, problems, runtimeCauses)
    const result = yield* because(this.#ctx, why, write)
    if (result.ok) this.#reportedAtMs = nowMs
    else
      this.#ctx.log('node status refused', {
        node: facts.name,
        reason: result.error.reason,
        message: result.error.message
      })
    return result.ok ? 'done' : 'refused'
  }

  #attributeStatus(node: Node, problems: readonly NodeProblem[], runtimeCauses: readonly Cause[]): Attribution {
    const { pressure, facts } = this.#options
    return attributeNodeStatus(node, problems, runtimeCauses, problem => pressure.causesOf(problem, facts.name))
  }

  *#maintainLease(): Flow<void> {
    for (;;) {
      for (let delayMs = retryMs.min; !(yield* this.#renew()); delayMs = Math.min(2 * delayMs, retryMs.max))
        yield* sleep('cluster', Math.min(delayMs, this.#options.leaseRenewMs))
      this.#hasRenewed = true
      yield* this.#sleep(this.#nextRenewalInMs())
    }
  }

  /** The jitter is upstream's. It keeps nodes that started together from renewing together. */
  #nextRenewalInMs(): number {
    const { leaseRenewMs } = this.#options
    const stepMs = leaseRenewMs / momentsPerPeriod
    const dueMs = this.#ctx.clusterMs + leaseRenewMs * (1 + leaseJitter * this.#ctx.random())
    return Math.round(dueMs / stepMs) * stepMs - this.#ctx.clusterMs
  }

  #handleNodeChange(old: Node, node: Node): void {
    if (isUnreachable(node) && !isUnreachable(old)) this.#ctx.run(this.#checkAtNextPeriod())
  }

  /** A test can skip this wait. */
  *#checkAtNextPeriod(): Flow<void> {
    const periodMs = this.#options.leaseRenewMs
    const resumedAtMs = this.#resumedAtMs
    yield* delay(periodMs - (Math.max(0, this.#ctx.clusterMs - this.#checkedAtMs) % periodMs))
    // On threads, the change arrives before the late timer that shows a pause. The period then begins anew.
    if (this.#resumedAtMs !== resumedAtMs) yield* this.#checkAtNextPeriod()
    else yield* this.#checkCachedNode()
  }

  *#checkCachedNode(): Flow<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    yield* this.#check(this.#options.nodeCache.store.get(this.#options.facts.name))
    this.#isChecking = false
  }

  /** Each attempt without a cached Node reads it. */
  *#check(cached?: Node): Flow<void> {
    if (cached !== undefined && (yield* this.#report(cached)) === 'done') return
    const { name } = this.#options.facts
    for (let attempt = 2; attempt <= statusAttemptsMax; attempt++) {
      const found = yield* this.#client.get(resources.nodes, { name }, { timeoutMs: statusTimeoutMs })
      if (!found.ok || (yield* this.#report(found.value)) === 'done') return
    }
  }

  *#renew(): Flow<boolean> {
    const { name } = this.#options.facts
    const spec = { holderIdentity: name, leaseDurationSeconds, renewTime: formatMicroTime(this.#ctx.clusterMs) }
    const leaseKey = { namespace: leaseNamespace, name }
    // As upstream, a renewal times out after at most one period.
    const timeoutMs = Math.min(leaseTimeoutMs, this.#options.leaseRenewMs)
    const renewal = this.#client.patch(resources.leases, leaseKey, { spec }, { timeoutMs, responseFields: [] })
    const renewed = yield* this.#heartbeats.send('could not renew its Lease', renewal)
    if (renewed.ok || !isNotFound(renewed)) return renewed.ok
    let uid = this.#uid
    // A Lease that has disappeared may have been collected with its Node. As upstream, none is created without an
    // owner.
    if (this.#hasRenewed || !this.registered) {
      const owner = yield* this.#client.get(resources.nodes, { name }, { timeoutMs })
      if (!owner.ok) return false
      uid = owner.value.metadata.uid
    }
    const lease = nodeLease(name, uid ?? '', this.#ctx.clusterMs)
    const created = yield* this.#client.create(resources.leases, lease, { timeoutMs })
    if (!created.ok)
      this.#ctx.log('no lease', { node: name, reason: created.error.reason, message: created.error.message })
    return created.ok
  }
}
