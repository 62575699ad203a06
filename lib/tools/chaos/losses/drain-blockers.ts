// Finds what keeps pods on a node whose drain has given up.

import type { PodDisruptionBudget } from '../../../kubernetes/kinds/index.js'
import { isBeingDeleted } from '../../../kubernetes/object/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import { isCoveredBy, objectName } from '../diagnosis/index.js'
import { isActive, isReadyNow, type PodRecord } from './pod-tracker.js'
import { type Circumstances, explainPod } from './reasons.js'

export interface DrainBlocker {
  readonly workload: string
  /** Such as `poddisruptionbudget/web`. This is absent if no budget is the cause. */
  readonly budget?: string
  /** The nodes that could not be drained. */
  readonly nodes: readonly string[]
  readonly reason: string
}

interface BlockedDrain extends Circumstances {
  readonly node: string
  /** The pods that the drain could not remove. */
  readonly kept: readonly PodRecord[]
  readonly records: readonly PodRecord[]
  readonly budgets: readonly PodDisruptionBudget[]
}

/** Returns one blocker for each workload. */
export function findDrainBlockers(drain: BlockedDrain): DrainBlocker[] {
  const byWorkload = new Map(drain.kept.map(record => [record.workload, record]))
  return [...byWorkload].map(([workload, record]) => ({ workload, nodes: [drain.node], ...explain(record, drain) }))
}

function explain({ pod }: PodRecord, drain: BlockedDrain): Pick<DrainBlocker, 'budget' | 'reason'> {
  if (isBeingDeleted(pod)) return { reason: 'Its pod stays Terminating.' }
  const { namespace, labels } = pod.metadata
  const [first, second] = drain.budgets.filter(budget => isCoveredBy(budget, namespace, labels))
  if (first === undefined) return { reason: 'Its pod was not evicted in time.' }
  const budget = objectName({ kind: 'PodDisruptionBudget', metadata: first.metadata })
  if (second !== undefined) return { budget, reason: 'It has several budgets, and the API evicts no such pod.' }
  const unready = drain.records.filter(
    other =>
      isActive(other) &&
      !isReadyNow(other) &&
      isCoveredBy(first, other.pod.metadata.namespace, other.pod.metadata.labels)
  )
  const replacement = unready.find(({ createdMs }) => createdMs >= drain.fromMs)
  if (replacement !== undefined)
    return { budget, reason: `Its budget awaits a new pod. ${explainPod(replacement, drain)}` }
  if (unready.length > 0) return { budget, reason: 'Its budget is used up by pods that were not Ready before.' }
  return { budget, reason: 'Its budget allows no eviction, although all its pods are Ready.' }
}

/** Lists each workload once, with its first reason and all its nodes. */
export function mergeBlockers(blockers: readonly DrainBlocker[]): DrainBlocker[] {
  const groups = Map.groupBy(blockers, ({ workload }) => workload)
  return [...groups.values()].map(own => ({ ...(own[0] as DrainBlocker), nodes: own.flatMap(({ nodes }) => nodes) }))
}

export const describeBlocker = ({ workload, nodes, reason }: DrainBlocker): string =>
  `${workload} blocks the drain of ${firstNames(nodes, 1)}. ${reason}`
