// Says why a Deployment creates, scales or deletes a ReplicaSet, and what its rollout is waiting for.

import type { Cause } from '../../../runtime/actor/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import { deletionOf, type Hold, lastChangeOf, nameInSentence } from '../../client/index.js'
import type { Deployment, Pod, ReplicaSet } from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import type { Why } from '../reasons.js'
import { annotationsOf, desiredReplicasOf, maxRevision, revisionAnnotation } from './deployment-annotations.js'
import { isActive, type ScaleOperation, sizeOf } from './deployment-plan.js'
import { resolveRolloutBounds } from './rollout-bounds.js'

/** A Deployment with the ReplicaSet of its current template, if that exists, and its other ReplicaSets. */
export interface RolloutState {
  readonly deployment: Deployment
  readonly newest: ReplicaSet | undefined
  readonly old: readonly ReplicaSet[]
}

const isRecreated = ({ spec }: Deployment): boolean => spec.strategy?.type === 'Recreate'
const describeWish = (deployment: Deployment): string =>
  `${nameInSentence(deployment)} wanted ${formatCount(deployment.spec.replicas ?? 1, 'replica')}`

/** The second cause is the same write as the first, unless the Deployment was resumed after its template changed. */
const causesOfRollout = (deployment: Deployment): Cause[] => [
  lastChangeOf(deployment, 'template'),
  lastChangeOf(deployment, 'template', 'suspended')
]

export function explainNewReplicaSet({ deployment, old }: RolloutState, replicaSet: ReplicaSet): Why {
  const reason = `${nameInSentence(deployment)} had no ReplicaSet for its pod template`
  const revision = annotationsOf(deployment)[revisionAnnotation] ?? ''
  const isCurrentRevisionGone = /^\d+$/.test(revision) && BigInt(revision) > maxRevision(old)
  const wasDeleted = isCurrentRevisionGone && deployment.status?.observedGeneration === deployment.metadata.generation
  return { reason, causes: wasDeleted ? [deletionOf(replicaSet)] : causesOfRollout(deployment) }
}

/** Explains a step of `planScale`, which handles a Deployment that was scaled or is paused. */
export function explainResize({ deployment }: RolloutState, { replicaSet, rule }: ScaleOperation): Why {
  if (rule === 'complete')
    return {
      reason: `the new ReplicaSet of ${nameInSentence(deployment)} had all its pods available`,
      causes: [lastChangeOf(deployment, 'template', 'replicas')]
    }
  const { maxSurge } = resolveRolloutBounds(deployment)
  const isDivided = rule === 'proportional' && deployment.spec.replicas !== 0
  const division = isDivided
    ? `, and an unfinished rollout divides those and its maxSurge of ${maxSurge} among its ReplicaSets`
    : ''
  const reason = `${describeWish(deployment)}${division}`
  const wasScaled = desiredReplicasOf(replicaSet) !== (deployment.spec.replicas ?? 1)
  return wasScaled ? { reason, causes: [lastChangeOf(deployment, 'replicas')] } : { reason }
}

/** Explains a step of a rolling update, or of the strategy Recreate. */
export function explainRolloutStep(
  { deployment, newest, old }: RolloutState,
  { replicaSet, replicas }: ScaleOperation
): Why {
  const name = nameInSentence(deployment)
  const isNewest = replicaSet.metadata.uid === newest?.metadata.uid
  // The rollout was over, so someone else has scaled the ReplicaSet.
  if (
    newest !== undefined &&
    wasRolledOut(deployment, newest) &&
    sizeOf(replicaSet) !== settledSizeOf(deployment, isNewest)
  ) {
    const reason = isNewest ? describeWish(deployment) : `it had an old pod template of ${name}`
    return { reason, causes: [lastChangeOf(replicaSet, 'replicas')] }
  }
  if (isNewest && !old.some(isActive))
    return { reason: describeWish(deployment), causes: [lastChangeOf(deployment, 'replicas', 'template')] }
  if (isNewest && replicas < sizeOf(replicaSet))
    return { reason: describeWish(deployment), causes: [lastChangeOf(replicaSet, 'replicas')] }
  const causes = causesOfRollout(deployment)
  if (isRecreated(deployment)) return { reason: `${name} had a new pod template and the strategy Recreate`, causes }
  const { maxSurge, maxUnavailable } = resolveRolloutBounds(deployment)
  const step = isNewest
    ? `rolling it out (maxSurge ${maxSurge})`
    : `replacing it in a rolling update (maxUnavailable ${maxUnavailable})`
  return { reason: `${name} was ${step}`, causes }
}

const settledSizeOf = ({ spec }: Deployment, isNewest: boolean): number => (isNewest ? (spec.replicas ?? 1) : 0)

/** Returns whether the rollout of this ReplicaSet had finished, and the Deployment has not changed since. */
function wasRolledOut({ metadata, spec, status }: Deployment, newest: ReplicaSet): boolean {
  const { reason, message = '' } = findCondition(status?.conditions, 'Progressing') ?? {}
  const isUnchanged =
    status?.observedGeneration === metadata.generation && desiredReplicasOf(newest) === (spec.replicas ?? 1)
  return isUnchanged && reason === 'NewReplicaSetAvailable' && message.includes(`"${newest.metadata.name}"`)
}

export function explainCleanup({ deployment, old }: RolloutState): Why {
  const limit = deployment.spec.revisionHistoryLimit
  return {
    reason: `${nameInSentence(deployment)} had ${formatCount(old.length, 'old ReplicaSet')} and a revisionHistoryLimit of ${limit}`,
    causes: [lastChangeOf(deployment, 'template', 'historyLimit')]
  }
}

export const explainMissedDeadline = (deployment: Deployment): Why => ({
  reason: `it had made no progress for ${deployment.spec.progressDeadlineSeconds} s (progressDeadlineSeconds)`,
  causes: [lastChangeOf(deployment, 'template', 'replicas', 'suspended')]
})

/** `findRunningPod` is called only for the strategy Recreate. */
export function holdOfRollout(
  { deployment, newest, old }: RolloutState,
  findRunningPod: (replicaSets: readonly ReplicaSet[]) => Pod | undefined
): Hold | undefined {
  const hasOldPods = old.some(isActive)
  if (deployment.spec.paused === true && (newest === undefined || hasOldPods))
    return { text: 'does not roll out {}, because it is paused', causes: [lastChangeOf(deployment, 'suspended')] }
  const oldPod =
    isRecreated(deployment) && (newest === undefined || !isActive(newest)) ? findRunningPod(old) : undefined
  if (oldPod !== undefined)
    return {
      text: 'creates no pods for {} until its old ones are gone, because its strategy is Recreate',
      waitsFor: [oldPod]
    }
  if (newest === undefined) return undefined
  const name = nameInSentence(newest)
  if (hasOldPods && !isRecreated(deployment)) {
    const { maxSurge, maxUnavailable } = resolveRolloutBounds(deployment)
    const bounds = `maxSurge ${maxSurge}, maxUnavailable ${maxUnavailable}`
    return {
      text: `replaces more pods of {} only as those of ${name} become available (${bounds})`,
      waitsFor: [newest]
    }
  }
  const isAvailable = (newest.status?.availableReplicas ?? 0) >= (deployment.spec.replicas ?? 1)
  return isAvailable ? undefined : { text: `waits until all pods of ${name} are available`, waitsFor: [newest] }
}
