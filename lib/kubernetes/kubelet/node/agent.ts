// NodeAgent: keeps the Node object and its Lease: registers, renews, reports. Flows on the cluster's clock, as a Lease is cluster
// time: a node that stops renewing is seen to be gone after the same cluster time at any speed.
//
// As upstream's kubelet: it registers once in its life and does not come back if somebody deletes the Node.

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

/** By the cluster's clock. */
export interface NodePace {
  readonly leaseRenewMs: number
  readonly statusCheckMs: number // How often the status is looked at;
  readonly statusReportMs: number // and how often it is written though nothing changed.
  /**
   * For a group of nodes in one thread: all of them do their periodic work at this offset into each period. Renewing a hundred Leases at
   * once wakes no more threads and disks than renewing one. If absent, each node keeps its own schedule.
   */
  readonly togetherAtMs?: number
}

export interface NodeAgentOptions extends NodePace {
  readonly facts: NodeFacts
  readonly pressure: NodePressure
  readonly runtime: Pick<ContainerRuntime, 'status'>
  /** What drivers add to the node's status. */
  readonly plugins?: () => PluginStatus
  /** The Node is there and says Ready. */
  readonly registered?: () => void
}

export const nodePaceDefault: NodePace = { leaseRenewMs: 10_000, statusCheckMs: 10_000, statusReportMs: 300_000 }
const simulatedStatusCheckMs = 60_000 // By the thousand, looking is what costs.

export const nodePace = (asked: Partial<NodePace>, isSimulated: boolean): NodePace => ({
  leaseRenewMs: asked.leaseRenewMs ?? nodePaceDefault.leaseRenewMs,
  statusCheckMs: asked.statusCheckMs ?? (isSimulated ? simulatedStatusCheckMs : nodePaceDefault.statusCheckMs),
  statusReportMs: asked.statusReportMs ?? nodePaceDefault.statusReportMs,
  ...(asked.togetherAtMs !== undefined && { togetherAtMs: asked.togetherAtMs })
})

const retryMs = 200 // Real: between attempts to register.
const leaseTimeoutMs = 10_000
const slack = 0.02 // Share of a period. Keeps a node that just woke from waking again at once.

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

  /** The node's status has something new to say. */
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
    // Merged by their types, two addresses of one type would become the same (upstream's fixupPatchForNodeStatusAddresses).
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
        // A renewal failed: others may have taken the node for dead, and said so in its conditions.
        const late = nowMs - this.#renewedAtMs > 1.5 * this.#options.leaseRenewMs
        if (late && this.#renewedAtMs > 0) this.#ctx.run(this.#check())
        this.#renewedAtMs = nowMs
      }
      // Jitter as upstream's, so that nodes started together do not renew together.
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
    // As upstream, no longer than a period: another apiserver may answer the next one.
    const timeoutMs = Math.min(leaseTimeoutMs, this.#options.leaseRenewMs)
    const renewed = yield* this.#client.patch(resources.leases, at, { spec }, { timeoutMs, members: [] })
    if (renewed.ok || !isNotFound(renewed)) return renewed.ok
    const lease = nodeLease(name, this.#uid ?? '', this.#ctx.clusterMs)
    const created = yield* this.#client.create(resources.leases, lease, { timeoutMs })
    if (!created.ok) this.#ctx.log('no lease', { node: name, reason: created.error.reason, message: created.error.message })
    return created.ok
  }
}
