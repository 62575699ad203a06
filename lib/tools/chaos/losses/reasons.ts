// Says why the pods of a workload are missing once the cluster has settled.

import type { Event } from '../../../kubernetes/kinds/index.js'
import { controllerOf, isBeingDeleted } from '../../../kubernetes/object/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { hasEvictionTaint, type NodeTracker } from './node-tracker.js'
import { isPresent, isReadyNow, type PodRecord } from './pod-tracker.js'
import { describeRejection } from './scheduler-reasons.js'
import { toleratedMs } from './tolerations.js'

export interface Circumstances {
  /** When the first fault or drain began. */
  readonly fromMs: number
  readonly nodes: NodeTracker
  /** The Events, by the UID of their object. */
  readonly events: ReadonlyMap<unknown, readonly Event[]>
}

/** `records` are the pods of one workload. Returns at least one sentence. */
export function explainMissingPods(records: readonly PodRecord[], circumstances: Circumstances): string[] {
  const { pod } = records[0] as PodRecord
  const owner = controllerOf(pod)
  if (owner === undefined) return ['It is a bare pod, so nothing replaces it.']
  // What was already Pending or crashing explains nothing.
  const affected = records.filter(record => !isReadyNow(record) && record.changedMs >= circumstances.fromMs)
  const reasons = new Set(affected.filter(isPresent).flatMap(record => explainPod(record, circumstances) ?? []))
  if (reasons.size > 0) return [...reasons]
  const refusal = circumstances.events.get(owner.uid)?.findLast(({ reason }) => reason === 'FailedCreate')
  return [refusal === undefined ? 'Nothing replaced its pods.' : `No pod can be created: ${refusal.message}.`]
}

/** Returns undefined for a pod that its controller has given up. */
export function explainPod({ pod, rejection }: PodRecord, { nodes, events }: Circumstances): string | undefined {
  const { nodeName } = pod.spec
  if (isBeingDeleted(pod)) {
    if (controllerOf(pod)?.kind !== 'StatefulSet') return undefined
    return 'Terminating: a StatefulSet replaces no pod until its lost Node is deleted.'
  }
  if (nodeName === undefined)
    return `Pending: ${rejection === undefined ? 'no scheduler has placed it' : describeRejection(rejection)}.`
  if (nodes.isDown(nodeName)) {
    if (!hasEvictionTaint(nodes.byName.get(nodeName))) return 'Not evicted: Kubernetes waits while most nodes are down.'
    const forMs = toleratedMs(pod)
    return `Not evicted: it tolerates a lost node ${Number.isFinite(forMs) ? `for ${formatDuration(forMs)}` : 'forever'}.`
  }
  const warning = events.get(pod.metadata.uid)?.findLast(({ type }) => type === 'Warning')
  if (warning?.message?.includes('Multi-Attach')) return 'Not started: its volume is still attached to another node.'
  return `Not Ready: a new pod does not start${warning === undefined ? '' : ` (${warning.reason})`}.`
}
