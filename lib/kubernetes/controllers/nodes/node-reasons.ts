// Pure functions that say why a node is marked or tainted, why its pods are evicted, and why they are not.

import type { Attribution } from '../../../runtime/actor/index.js'
import { type Hold, lastChangeOf } from '../../client/index.js'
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
  const seen = { object: historyNameOf(lease), revision: Number(lease.metadata.resourceVersion) }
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

export function attributeEviction(pod: Pod, node: Node, taints: readonly Taint[]): Attribution {
  const untolerated = taints.find(
    taint => pod.spec.tolerations?.some(toleration => tolerates(toleration, taint)) !== true
  )
  const reason =
    untolerated === undefined
      ? `its toleration of ${tolerationTimeMs(pod, taints) / 1000} s had expired`
      : `it did not tolerate the taint ${untolerated.key}`
  return { author: taintEvictionAuthor, reason, causes: [lastChangeOf(node, 'NoExecute')] }
}

/** `atMs` is undefined if the pod may stay. */
export function holdOfEviction(
  pod: Pod,
  node: Node,
  taints: readonly Taint[],
  atMs: number | undefined
): Hold | undefined {
  const toleratedMs = tolerationTimeMs(pod, taints)
  const deciding = taints.find(taint => tolerationTimeMs(pod, [taint]) === toleratedMs)
  if (deciding === undefined) return undefined
  const text =
    atMs === undefined
      ? `does not evict {}, because it tolerates ${deciding.key} without a time limit`
      : `evicts {} at ${formatTime(atMs).slice(11, 19)}, when its toleration of ${deciding.key} expires`
  return { author: taintEvictionAuthor, text, causes: [lastChangeOf(node, 'NoExecute')] }
}

export const holdOfFailedEviction = ({ message, causes }: Failure): Hold => ({
  author: taintEvictionAuthor,
  text: `has failed to evict {}, and does not try again until its tolerations or its node's taints change: ${message}`,
  causes
})
