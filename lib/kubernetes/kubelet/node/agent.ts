// Maintains the Node object and its Lease: it registers the node, renews the Lease and reports the status. The flows
// run on the cluster clock, which Leases also use, so a node that stops renewing is detected after the same cluster
// time at any clock speed.
//
// Like upstream's kubelet, the agent registers only once per start and does not recreate a Node that has been deleted.

import { type Flow, type Running, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, isAlreadyExists, isNotFound, type Recorder, resources } from '../../client/index.js'
import { formatMicroTime } from '../../object/index.js'
import type { Ailment, NodePressure } from '../eviction/node-pressure.js'
import type { ContainerRuntime } from '../runtime.js'
import {
  conditionEvents,
  leaseDurationSeconds,
  leaseNamespace,
  type NodeFacts,
  newNode,
  nodeLabels,
  nodeLease,
  nodeStatus,
  nodeStatusChanged,
  type PluginStatus,
  podRanges,
  withPlugins,
  withRuntime
} from './status.js'

/** The intervals of a node's periodic work, in cluster time. */
export interface NodePace {
  readonly leaseRenewMs: number
  readonly statusCheckMs: number // How often the status is checked for changes.
  readonly statusReportMs: number // How often the status is written even if it has not changed.
  /**
   * If set, all nodes in one thread do their periodic work at this offset into each period. Renewing a hundred Leases
   * at once wakes no more threads and disks than renewing one. If absent, each node keeps its own schedule.
   */
  readonly togetherAtMs?: number
}

export interface NodeAgentOptions extends NodePace {
  readonly facts: NodeFacts
  readonly pressure: NodePressure
  readonly runtime: Pick<ContainerRuntime, 'status'>
  /** Returns the fields that plugins contribute to the node's status. */
  readonly plugins?: () => PluginStatus
  /** Called once the Node exists and reports Ready. */
  readonly registered?: () => void
}

export const nodePaceDefault: NodePace = { leaseRenewMs: 10_000, statusCheckMs: 10_000, statusReportMs: 300_000 }
const simulatedStatusCheckMs = 60_000 // With thousands of simulated nodes, status checks are the main cost, so they run less often.

export const nodePace = (asked: Partial<NodePace>, isSimulated: boolean): NodePace => ({
  leaseRenewMs: asked.leaseRenewMs ?? nodePaceDefault.leaseRenewMs,
  statusCheckMs: asked.statusCheckMs ?? (isSimulated ? simulatedStatusCheckMs : nodePaceDefault.statusCheckMs),
  statusReportMs: asked.statusReportMs ?? nodePaceDefault.statusReportMs,
  ...(asked.togetherAtMs !== undefined && { togetherAtMs: asked.togetherAtMs })
})

const retryMs = 200 // The real time between attempts to register.
const leaseTimeoutMs = 10_000
const slack = 0.02 // The shortest sleep, as a fraction of the period. It prevents a node that just woke from waking again immediately.

export class NodeAgent {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #recorder: Recorder
  readonly #options: NodeAgentOptions
  #uid: string | undefined
  #reportedAtMs = 0
  #renewedAtMs = 0
  #ailments: readonly Ailment[] = []
  #runs: Running[] = []

  constructor(ctx: ClientContext, client: ApiClient, recorder: Recorder, options: NodeAgentOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#recorder = recorder
    this.#options = options
  }

  get registered(): boolean {
    return this.#uid !== undefined
  }

  start(): void {
    this.#runs = [this.#ctx.run(this.#keepNode())]
  }

  /** Checks the node's status without waiting for the next period. */
  changed(): void {
    if (this.registered) this.#ctx.run(this.#check())
  }

  stop(): void {
    for (const run of this.#runs) run.cancel()
  }

  *#keepNode(): Flow<void> {
    while (!(yield* this.#register())) yield* sleep('real', retryMs)
    this.#options.registered?.()
    this.#tell('Starting', 'Starting kubelet.')
    this.#runs.push(this.#ctx.run(this.#keepLease()))
    for (;;) {
      yield* sleep('cluster', this.#restMs(this.#options.statusCheckMs, 0))
      yield* this.#report()
    }
  }

  #tell(reason: string, message: string): void {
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
    const mine = found.value.spec?.podCIDR === undefined ? patch : { metadata: patch.metadata }
    const patched = yield* this.#client.patch(resources.nodes, { name: facts.name }, mine)
    if (!patched.ok) return false
    this.#uid = patched.value.metadata.uid ?? ''
    return yield* this.#report(true)
  }

  *#report(always = false): Flow<boolean> {
    const { facts, statusReportMs, pressure } = this.#options
    const nowMs = this.#ctx.clusterMs
    const ailments = pressure.ailments(nowMs)
    for (const event of conditionEvents(this.#ailments, ailments)) this.#tell(event, `Node ${facts.name} status is now: ${event}`)
    this.#ailments = ailments
    const found = yield* this.#client.get(resources.nodes, { name: facts.name })
    if (!found.ok) return false
    this.#uid = found.value.metadata.uid ?? ''
    const own = withRuntime(nodeStatus(facts, found.value, nowMs, ailments), this.#options.runtime.status)
    const status = withPlugins(own, this.#options.plugins?.())
    if (!always && nowMs - this.#reportedAtMs < statusReportMs && !nodeStatusChanged(found.value.status, status)) return true
    // A strategic merge uses the address type as its key, which would collapse two addresses of one type. The patch
    // therefore replaces the list (upstream's fixupPatchForNodeStatusAddresses).
    const patch = { status: { ...status, addresses: [...(status.addresses ?? []), { $patch: 'replace' }] } }
    const result = yield* this.#client.patch(resources.nodes, { name: facts.name }, patch, { type: 'strategic', subresource: 'status' })
    if (result.ok) this.#reportedAtMs = nowMs
    else this.#ctx.log('node status refused', { node: facts.name, reason: result.error.reason, message: result.error.message })
    return result.ok
  }

  *#keepLease(): Flow<void> {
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
      yield* sleep('cluster', this.#restMs(this.#options.leaseRenewMs, 0.04))
    }
  }

  #restMs(everyMs: number, jitter: number): number {
    const { togetherAtMs } = this.#options
    if (togetherAtMs === undefined) return everyMs * (1 + (jitter === 0 ? 0 : jitter * this.#ctx.random()))
    const restMs = everyMs - ((this.#ctx.clusterMs - togetherAtMs) % everyMs)
    return restMs < everyMs * slack ? restMs + everyMs : restMs
  }

  *#check(): Flow<void> {
    yield* this.#report()
  }

  *#renew(): Flow<boolean> {
    const { name } = this.#options.facts
    const spec = { holderIdentity: name, leaseDurationSeconds, renewTime: formatMicroTime(this.#ctx.clusterMs) }
    const at = { namespace: leaseNamespace, name }
    // As in upstream, a renewal times out after at most one period, because another API server may respond to the next attempt.
    const timeoutMs = Math.min(leaseTimeoutMs, this.#options.leaseRenewMs)
    const renewed = yield* this.#client.patch(resources.leases, at, { spec }, { timeoutMs, members: [] })
    if (renewed.ok || !isNotFound(renewed)) return renewed.ok
    const lease = nodeLease(name, this.#uid ?? '', this.#ctx.clusterMs)
    const created = yield* this.#client.create(resources.leases, lease, { timeoutMs })
    if (!created.ok) this.#ctx.log('no lease', { node: name, reason: created.error.reason, message: created.error.message })
    return created.ok
  }
}
