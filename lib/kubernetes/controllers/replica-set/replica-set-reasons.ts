// Says why a ReplicaSet creates or deletes pods, and what it is waiting for.

import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf, nameInSentence } from '../../client/index.js'
import type { Pod, ReplicaSet } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { PodControlFailure } from '../pods/pod-control.js'
import { holdOfFailure } from '../pods/pod-holds.js'
import type { Why } from '../reasons.js'
import type { PodCounts } from './pod-counter.js'

const adoptionCausesMax = 3

export const describeSize = (replicaSet: ReplicaSet, active: number): string =>
  `${nameInSentence(replicaSet)} had ${formatCount(active, 'pod')} and wanted ${replicaSet.spec.replicas ?? 1}`

/** Returns the size that the ReplicaSet had when any controller last synced it. */
export const lastSyncedSize = ({ metadata, spec, status }: ReplicaSet): number =>
  status?.observedGeneration === metadata.generation ? (spec.replicas ?? 1) : (status?.replicas ?? 0)

/** `adopted` are the pods that this sync has adopted. */
export function explainSurplus(
  replicaSet: ReplicaSet,
  active: number,
  isScaledDown: boolean,
  adopted: readonly Pod[]
): Why {
  const reason = describeSize(replicaSet, active)
  const causes = adopted.slice(0, adoptionCausesMax).map(pod => lastChangeOf(pod, 'owner'))
  if (isScaledDown) causes.push(lastChangeOf(replicaSet, 'replicas'))
  return causes.length === 0 ? { reason } : { reason, causes }
}

export function holdOfReplicaSet(
  replicaSet: ReplicaSet,
  counts: PodCounts,
  failure: PodControlFailure | undefined,
  unreadyPod: Pod | undefined
): Hold | undefined {
  if (isBeingDeleted(replicaSet)) return undefined
  if (failure !== undefined) return holdOfFailure(failure)
  if (unreadyPod !== undefined)
    return { text: `waits until pod ${unreadyPod.metadata.name} is ready`, waitsFor: [unreadyPod] }
  if (counts.nextAvailableMs === undefined) return undefined
  return {
    text: `waits until the pods of {} have been ready for ${replicaSet.spec.minReadySeconds} s (minReadySeconds)`
  }
}
