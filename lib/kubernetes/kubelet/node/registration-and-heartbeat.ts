// Maintains the Node object and its Lease: it registers the node, renews the Lease and reports the status. The flows
// run on the cluster clock, which Leases also use, so a node that stops renewing is detected after the same cluster
// time at any clock speed.
//
// Like upstream's kubelet, the agent registers only once per start and does not recreate a Node that has been deleted.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, type EventRecorder, isAlreadyExists, isNotFound, resources } from '../../client/index.js'
import { formatMicroTime } from '../../object/index.js'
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
  withPlugins,
  withRuntime
} from './build-node-status-and-lease.js'

/** The intervals of a node's periodic work, in cluster time. */
export interface NodeIntervals {
  readonly leaseRenewMs: number
  readonly statusCheckMs: number // How often the status is checked for changes.
  readonly statusReportMs: number // How often the status is written even if it has not changed.
  /**
   * If set, all nodes in one thread do their periodic work at this offset into each period. Renewing a hundred Leases
   * at once wakes no more threads and disks than renewing one. If absent, each node keeps its own schedule.
   */
  readonly togetherAtMs?: number
}

export interface NodeAgentOptions extends NodeIntervals {
  readonly facts: KubeletNodeConfig
  readonly pressure: NodePressure
  readonly runtime: Pick<ContainerRuntime, 'status'>
  /** Returns the fields that plugins contribute to the node's status. */
  readonly plugins?: () => PluginStatus
  /** Called once the Node exists and reports Ready. */
  readonly onRegistered?: () => void
}

export const nodeIntervalsDefault: NodeIntervals = { leaseRenewMs: 10_000, statusCheckMs: 10_000, statusReportMs: 300_000 }
const simulatedStatusCheckMs = 60_000 // With thousands of simulated nodes, status checks are the main cost, so they run less often.

export const resolveNodeIntervals = (overrides: Partial<NodeIntervals>, isSimulated: boolean): NodeIntervals => ({
  leaseRenewMs: overrides.leaseRenewMs ?? nodeIntervalsDefault.leaseRenewMs,
  statusCheckMs: overrides.statusCheckMs ?? (isSimulated ? simulatedStatusCheckMs : nodeIntervalsDefault.statusCheckMs),
  statusReportMs: overrides.statusReportMs ?? nodeIntervalsDefault.statusReportMs,
  ...(overrides.togetherAtMs !== undefined && { togetherAtMs: overrides.togetherAtMs })
})

const retryMs = 200 // The real time between attempts to register.
const leaseTimeoutMs = 10_000
/** The shortest sleep, as a fraction of the period. It prevents a node that just woke from waking again immediately. */
const delayFractionMin = 0.02

export class NodeAgent {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #recorder: EventRecorder
  readonly #options: NodeAgentOptions
  #uid: string | undefined
  #reportedAtMs = 0
  #renewedAtMs = 0
  #problems: readonly NodeProblem[] = []
  #flows: FlowHandle[] = []

  constructor(ctx: ClientContext, client: ApiClient, recorder: EventRecorder, options: NodeAgentOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#recorder = recorder
    this.#options = options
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
    while (!(yield* this.#register())) yield* sleep('real', retryMs)
    this.#options.onRegistered?.()
    this.#recordEvent('Starting', 'Starting kubelet.')
    this.#flows.push(this.#ctx.run(this.#maintainLease()))
    for (;;) {
      yield* sleep('cluster', this.#nextDelayMs(this.#options.statusCheckMs, 0))
      yield* this.#report()
    }
  }

  #recordEvent(reason: string, message: string): void {
    const { name } = this.#options.facts
    this.#recorder.event({ kind: 'Node', name, uid: name }, 'Normal', reason, message)
  }

  *#register(): Flow<boolean> {
    const { facts } = this.#options
    const nowMs = this.#ctx.clusterMs
    const created = yield* this.#client.create(resources.nodes, newNode(facts, nowMs))
    if (created.ok) {
      this.#uid = created.value.metadata.uid ?? ''
      this.#reportedAtMs = nowMs
      return true
    }
    if (!isAlreadyExists(created)) {
      this.#ctx.log('cannot register', { node: facts.name, reason: created.error.reason, message: created.error.message })
      return false
    }
    const patch = { metadata: { labels: nodeLabels(facts) }, spec: podRanges(facts) }
    const found = yield* this.#client.get(resources.nodes, { name: facts.name })
    if (!found.ok) return false
    // A podCIDR, once set, does not change.
    const allowedPatch = found.value.spec?.podCIDR === undefined ? patch : { metadata: patch.metadata }
    const patched = yield* this.#client.patch(resources.nodes, { name: facts.name }, allowedPatch)
    if (!patched.ok) return false
    this.#uid = patched.value.metadata.uid ?? ''
    return yield* this.#report(true)
  }

  *#report(force = false): Flow<boolean> {
    const { facts, statusReportMs, pressure } = this.#options
    const nowMs = this.#ctx.clusterMs
    const problems = pressure.problems(nowMs)
    for (const event of conditionEvents(this.#problems, problems)) this.#recordEvent(event, `Node ${facts.name} status is now: ${event}`)
    this.#problems = problems
    const found = yield* this.#client.get(resources.nodes, { name: facts.name })
    if (!found.ok) return false
    this.#uid = found.value.metadata.uid ?? ''
    const baseStatus = withRuntime(nodeStatus(facts, found.value, nowMs, problems), this.#options.runtime.status)
    const status = withPlugins(baseStatus, this.#options.plugins?.())
    if (!force && nowMs - this.#reportedAtMs < statusReportMs && !nodeStatusChanged(found.value.status, status)) return true
    // A strategic merge uses the address type as its key, which would collapse two addresses of one type. The patch
    // therefore replaces the list (upstream's fixupPatchForNodeStatusAddresses).
    const patch = { status: { ...status, addresses: [...(status.addresses ?? []), { $patch: 'replace' }] } }
    const result = yield* this.#client.patch(resources.nodes, { name: facts.name }, patch, { type: 'strategic', subresource: 'status' })
    if (result.ok) this.#reportedAtMs = nowMs
    else this.#ctx.log('node status refused', { node: facts.name, reason: result.error.reason, message: result.error.message })
    return result.ok
  }

  *#maintainLease(): Flow<void> {
    for (;;) {
      if (yield* this.#renew()) {
        const nowMs = this.#ctx.clusterMs
        // After a missed renewal, the control plane may have marked the node as unreachable in its conditions, so the
        // status is checked again.
        const late = nowMs - this.#renewedAtMs > 1.5 * this.#options.leaseRenewMs
        if (late && this.#renewedAtMs > 0) this.#ctx.run(this.#check())
        this.#renewedAtMs = nowMs
      }
      // The jitter matches upstream. It keeps nodes that started together from renewing together.
      yield* sleep('cluster', this.#nextDelayMs(this.#options.leaseRenewMs, 0.04))
    }
  }

  #nextDelayMs(periodMs: number, jitter: number): number {
    const { togetherAtMs: sharedOffsetMs } = this.#options
    if (sharedOffsetMs === undefined) return periodMs * (1 + (jitter === 0 ? 0 : jitter * this.#ctx.random()))
    const delayMs = periodMs - ((this.#ctx.clusterMs - sharedOffsetMs) % periodMs)
    return delayMs < periodMs * delayFractionMin ? delayMs + periodMs : delayMs
  }

  *#check(): Flow<void> {
    yield* this.#report()
  }

  *#renew(): Flow<boolean> {
    const { name } = this.#options.facts
    const spec = { holderIdentity: name, leaseDurationSeconds, renewTime: formatMicroTime(this.#ctx.clusterMs) }
    const leaseKey = { namespace: leaseNamespace, name }
    // As in upstream, a renewal times out after at most one period, because another API server may respond to the next attempt.
    const timeoutMs = Math.min(leaseTimeoutMs, this.#options.leaseRenewMs)
    const renewed = yield* this.#client.patch(resources.leases, leaseKey, { spec }, { timeoutMs, responseFields: [] })
    if (renewed.ok || !isNotFound(renewed)) return renewed.ok
    const lease = nodeLease(name, this.#uid ?? '', this.#ctx.clusterMs)
    const created = yield* this.#client.create(resources.leases, lease, { timeoutMs })
    if (!created.ok) this.#ctx.log('no lease', { node: name, reason: created.error.reason, message: created.error.message })
    return created.ok
  }
}
