// Pure functions that say why a node is marked or tainted, why its pods are evicted, and why they are not.

import type { Attribution } from '../../../runtime/actor/index.js'
import { type Hold, lastChangeOf, writeIdOf } from '../../client/index.js'
import type { Lease, Node, Pod, Taint } from '../../kinds/index.js'
import { formatTime, historyNameOf, parseTime } from '../../object/index.js'
import { tolerates } from '../../scheduler/index.js'
import type { Failure } from '../reasons.js'
import { tolerationTimeMs } from './eviction-plan.js'
import { isEvictionTaint, isSameTaint, readyStatus } from './node-health.js'

export const taintEvictionAuthor = 'taint-eviction-controller'
/** The number of other failed nodes that a reason refers to. */
const failedNodesMax = 5
/** A renewal is noticed at the next health check, so a Lease may be this much older than its silence. */
const noticeDelayMs = 10_000

export function attributeUnreachable(
  { metadata: { name } }: Node,
  lease: Lease | undefined,
  silentMs: number,
  nowMs: number
): Attribution {
  const seconds = Math.floor(silentMs / 1000)
  const address = `${name}/kubelet`
  if (lease === undefined)
    return {
      reason: `it had sent no heartbeat for ${seconds} s`,
      causes: [{ type: 'silence', address, forMs: silentMs }]
    }
  const seen = { object: historyNameOf(lease), ...writeIdOf(lease) }
  // The controller counts from when it first saw the renewal. After its own restart, that is long after the renewal.
  const ageMs = nowMs - (parseTime(lease.spec?.renewTime ?? '') ?? 0)
  const isAge = Math.abs(ageMs - silentMs) <= noticeDelayMs
  return {
    reason: isAge
      ? `its Lease was ${seconds} s old`
      : `it had watched its Lease for ${seconds} s without seeing a renewal`,
    causes: [{ type: 'silence', address, forMs: silentMs, lease: seen }]
  }
}

const failuresOf = (nodes: readonly Node[]) => nodes.slice(0, failedNodesMax).map(node => lastChangeOf(node, 'Ready'))

export function attributeTaints(node: Node, taints: readonly Taint[], zone: ZoneHealth | undefined): Attribution {
  const old = node.spec?.taints ?? []
  const isIn = (list: readonly Taint[], taint: Taint): boolean => list.some(other => isSameTaint(other, taint))
  const changed = [...taints.filter(taint => !isIn(old, taint)), ...old.filter(taint => !isIn(taints, taint))]
  const isSpared = readyStatus(node) !== 'True' && changed.some(isEvictionTaint) && !taints.some(isEvictionTaint)
  if (isSpared && zone?.isSuspended === true) return { reason: 'no node was ready', causes: failuresOf(zone.failed) }
  if (changed.some(isEvictionTaint)) return { causes: [lastChangeOf(node, 'Ready')] }
  return { causes: [lastChangeOf(node, 'Ready', 'unschedulable', 'MemoryPressure', 'DiskPressure', 'PIDPressure')] }
}

export const attributeFirstSight = (node: Node): Attribution => ({
  reason: 'it had only just begun to monitor the node',
  causes: [lastChangeOf(node, 'NoExecute')]
})

/** The state of a zone in which a failed node has no NoExecute taint yet. */
export interface ZoneHealth {
  readonly failed: readonly Node[]
  readonly nodeCount: number
  readonly perSecond: number
  readonly isSuspended: boolean
}

export function holdOfTaint({ failed, nodeCount, perSecond, isSuspended }: ZoneHealth): Hold {
  const causes = failuresOf(failed)
  const refusal = 'evicts no pods from {}, because'
  if (isSuspended)
    return { text: `${refusal} no node is ready. It then suspects the control plane, and not the nodes`, causes }
  if (perSecond === 0)
    return {
      text: `${refusal} ${failed.length} of ${nodeCount} nodes in its zone are not ready. So many failures stop all evictions in a small zone`,
      causes
    }
  return { text: `taints one failed node every ${Math.round(1 / perSecond)} s, and {} is waiting for its turn`, causes }
}

function attributeEviction(pod: Pod, node: Node, taints: readonly Taint[]): Attribution {
  const untolerated = taints.find(
    taint => pod.spec.tolerations?.some(toleration => tolerates(toleration, taint)) !== true
  )
  const reason =
    untolerated === undefined
      ? `its toleration of ${tolerationTimeMs(pod, taints) / 1000} s had expired`
      : `it did not tolerate the taint ${untolerated.key}`
  return { author: taintEvictionAuthor, reason, causes: [lastChangeOf(node, 'NoExecute')] }
}

/** The time of an eviction, and the toleration that set it. */
export interface EvictionDeadline {
  readonly atMs: number
  readonly taint: Taint
  readonly toleratedMs: number
  readonly why: Attribution
}

/** Returns the taint that the pod tolerates for the shortest time. */
function findDecidingTaint(pod: Pod, taints: readonly Taint[]): Taint | undefined {
  const toleratedMs = tolerationTimeMs(pod, taints)
  return taints.find(taint => tolerationTimeMs(pod, [taint]) === toleratedMs)
}

/** `taints` must have one that the pod does not tolerate for ever. */
export const deadlineOf = (pod: Pod, node: Node, taints: readonly Taint[], atMs: number): EvictionDeadline => ({
  atMs,
  taint: findDecidingTaint(pod, taints) as Taint,
  toleratedMs: tolerationTimeMs(pod, taints),
  why: attributeEviction(pod, node, taints)
})

/** `deadline` is undefined if the pod may stay. It can be older than the taints and the tolerations. */
export function holdOfEviction(
  pod: Pod,
  node: Node,
  taints: readonly Taint[],
  deadline: EvictionDeadline | undefined
): Hold | undefined {
  if (taints.length === 0) return undefined
  const author = taintEvictionAuthor
  if (deadline === undefined) {
    const keys = taints.map(({ key }) => key).join(' and ')
    const text = `does not evict {}, because it tolerates ${keys} without a time limit`
    return { author, text, causes: [lastChangeOf(node, 'NoExecute')] }
  }
  const text = `evicts {} at ${formatTime(deadline.atMs).slice(11, 19)}, ${describeDeadline(pod, taints, deadline)}`
  return { author, text, causes: deadline.why.causes }
}

function describeDeadline(pod: Pod, taints: readonly Taint[], { taint, toleratedMs }: EvictionDeadline): string {
  const former = `when its former toleration of ${taint.key} (${toleratedMs / 1000} s) expires. A scheduled eviction keeps its time`
  if (!taints.some(other => isSameTaint(other, taint))) return `${former}, although that taint is gone`
  if (tolerationTimeMs(pod, [taint]) !== toleratedMs) return `${former}, although that toleration has changed`
  const expiry = `when its toleration of ${taint.key} expires`
  const shorter = taints.find(other => tolerationTimeMs(pod, [other]) < toleratedMs)
  return shorter === undefined ? expiry : `${expiry}. Its shorter toleration of ${shorter.key} does not move that time`
}

export const holdOfFailedEviction = ({ message, causes }: Failure): Hold => ({
  author: taintEvictionAuthor,
  text: `has failed to evict {}, and does not try again until its tolerations or its node's taints change: ${message}`,
  causes
})
