// Pure functions that compute a Deployment's status: the replica counts and the Available, Progressing and
// ReplicaFailure conditions. Reasons and messages match upstream.

import type { Gates } from '../../feature-gates/index.js'
import type { Deployment, DeploymentStatus, ReplicaSet } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime, parseTime, removeCondition } from '../../object/index.js'
import { totalAvailable } from './deployment-plan.js'
import { resolveRolloutBounds } from './rollout-bounds.js'

/** This value of `progressDeadlineSeconds` means that there is no deadline. */
export const noDeadlineSeconds = 2_147_483_647

export const hasProgressDeadline = ({ spec }: Deployment): boolean =>
  spec.progressDeadlineSeconds !== undefined && spec.progressDeadlineSeconds !== noDeadlineSeconds

export function progressingCondition(status: string, reason: string, message: string, nowMs: number): Condition {
  const now = formatTime(nowMs)
  return { type: 'Progressing', status, lastUpdateTime: now, lastTransitionTime: now, reason, message }
}

/**
 * Replaces the condition of the same type, unless its status and reason are unchanged. The transition time changes only
 * when the status does.
 */
export function withCondition(conditions: readonly Condition[] | undefined, condition: Condition): Condition[] {
  const old = findCondition(conditions, condition.type)
  if (old !== undefined && old.status === condition.status && old.reason === condition.reason)
    return [...(conditions ?? [])]
  const transition = old?.status === condition.status ? old.lastTransitionTime : condition.lastTransitionTime
  return [
    ...removeCondition(conditions, condition.type),
    { ...condition, ...(transition === undefined ? {} : { lastTransitionTime: transition }) }
  ]
}

export function isComplete(deployment: Deployment, status: DeploymentStatus): boolean {
  const desired = deployment.spec.replicas ?? 1
  return (
    (status.updatedReplicas ?? 0) === desired &&
    (status.replicas ?? 0) === desired &&
    (status.availableReplicas ?? 0) === desired &&
    (status.observedGeneration ?? 0) >= (deployment.metadata.generation ?? 0)
  )
}

/** Computes the replica counts and the Available condition. */
export function calculateBaseStatus(
  deployment: Deployment,
  replicaSets: readonly ReplicaSet[],
  newest: ReplicaSet | undefined,
  nowMs: number
): DeploymentStatus {
  const sum = (count: (replicaSet: ReplicaSet) => number | undefined): number =>
    replicaSets.reduce((total, replicaSet) => total + (count(replicaSet) ?? 0), 0)
  const availableReplicas = totalAvailable(replicaSets)
  const hasMinimumAvailability =
    availableReplicas >= (deployment.spec.replicas ?? 1) - resolveRolloutBounds(deployment).maxUnavailable
  const now = formatTime(nowMs)
  const available: Condition = {
    type: 'Available',
    status: hasMinimumAvailability ? 'True' : 'False',
    lastUpdateTime: now,
    lastTransitionTime: now,
    reason: hasMinimumAvailability ? 'MinimumReplicasAvailable' : 'MinimumReplicasUnavailable',
    message: hasMinimumAvailability
      ? 'Deployment has minimum availability.'
      : 'Deployment does not have minimum availability.'
  }
  const { collisionCount } = deployment.status ?? {}
  const counts = {
    replicas: sum(({ status }) => status?.replicas),
    updatedReplicas: newest?.status?.replicas ?? 0,
    readyReplicas: sum(({ status }) => status?.readyReplicas),
    availableReplicas,
    unavailableReplicas: Math.max(
      0,
      replicaSets.reduce((total, { spec }) => total + (spec.replicas ?? 1), 0) - availableReplicas
    )
  }
  return {
    observedGeneration: deployment.metadata.generation ?? 0,
    ...Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)),
    ...(collisionCount === undefined ? {} : { collisionCount }),
    conditions: withCondition(deployment.status?.conditions, available)
  }
}

/**
 * Adds `terminatingReplicas`, unless its feature gate is off or a ReplicaSet was last synced without counting
 * terminating pods.
 */
export function withTerminatingReplicas(
  status: DeploymentStatus,
  replicaSets: readonly ReplicaSet[],
  gates: Gates
): DeploymentStatus {
  const isUnknown = ({ status: replicaSetStatus }: ReplicaSet): boolean =>
    !!replicaSetStatus?.observedGeneration && replicaSetStatus.terminatingReplicas === undefined
  if (!gates.has('DeploymentReplicaSetTerminatingReplicas') || replicaSets.some(isUnknown)) return status
  return {
    ...status,
    terminatingReplicas: replicaSets.reduce(
      (total, replicaSet) => total + (replicaSet.status?.terminatingReplicas ?? 0),
      0
    )
  }
}

/** Computes the full status during and after a rollout, including the Progressing and ReplicaFailure conditions. */
export function calculateRolloutStatus(
  deployment: Deployment,
  replicaSets: readonly ReplicaSet[],
  newest: ReplicaSet | undefined,
  nowMs: number
): DeploymentStatus {
  const status = calculateBaseStatus(deployment, replicaSets, newest, nowMs)
  let conditions = status.conditions ?? []
  const current = findCondition(deployment.status?.conditions, 'Progressing')
  if (!hasProgressDeadline(deployment)) conditions = removeCondition(conditions, 'Progressing')
  else {
    // A completed rollout stays complete while all pods have the current template. Replacing individual pods does not
    // count as a rollout.
    const wasComplete =
      (status.replicas ?? 0) === (status.updatedReplicas ?? 0) && current?.reason === 'NewReplicaSetAvailable'
    if (!wasComplete) conditions = updateProgressingCondition(deployment, status, newest, current, conditions, nowMs)
  }
  const failure = findReplicaFailure(replicaSets, newest)
  conditions =
    failure === undefined ? removeCondition(conditions, 'ReplicaFailure') : withCondition(conditions, failure)
  return { ...status, conditions }
}

function updateProgressingCondition(
  deployment: Deployment,
  status: DeploymentStatus,
  newest: ReplicaSet | undefined,
  current: Condition | undefined,
  conditions: Condition[],
  nowMs: number
): Condition[] {
  const subject =
    newest === undefined ? `Deployment "${deployment.metadata.name}"` : `ReplicaSet "${newest.metadata.name}"`
  if (isComplete(deployment, status)) {
    return withCondition(
      conditions,
      progressingCondition('True', 'NewReplicaSetAvailable', `${subject} has successfully progressed.`, nowMs)
    )
  }
  if (hasProgressed(deployment, status)) {
    const condition = progressingCondition('True', 'ReplicaSetUpdated', `${subject} is progressing.`, nowMs)
    // `lastUpdateTime` is refreshed on every step, because the progress deadline is measured from it.
    const transition = current?.status === 'True' ? current.lastTransitionTime : condition.lastTransitionTime
    return [
      ...removeCondition(conditions, 'Progressing'),
      { ...condition, ...(transition === undefined ? {} : { lastTransitionTime: transition }) }
    ]
  }
  if (isTimedOut(deployment, status, nowMs)) {
    return withCondition(
      conditions,
      progressingCondition('False', 'ProgressDeadlineExceeded', `${subject} has timed out progressing.`, nowMs)
    )
  }
  return conditions
}

function hasProgressed(deployment: Deployment, status: DeploymentStatus): boolean {
  const old = deployment.status ?? {}
  const countOldReplicas = (counts: DeploymentStatus): number => (counts.replicas ?? 0) - (counts.updatedReplicas ?? 0)
  return (
    (status.updatedReplicas ?? 0) > (old.updatedReplicas ?? 0) ||
    countOldReplicas(status) < countOldReplicas(old) ||
    (status.readyReplicas ?? 0) > (old.readyReplicas ?? 0) ||
    (status.availableReplicas ?? 0) > (old.availableReplicas ?? 0)
  )
}

function isTimedOut(deployment: Deployment, status: DeploymentStatus, nowMs: number): boolean {
  const condition = findCondition(status.conditions, 'Progressing')
  if (!hasProgressDeadline(deployment) || condition === undefined || condition.reason === 'NewReplicaSetAvailable')
    return false
  if (condition.reason === 'ProgressDeadlineExceeded') return true
  return (deadlineMs(deployment, condition) ?? Number.POSITIVE_INFINITY) < nowMs
}

function deadlineMs(deployment: Deployment, condition: Condition): number | undefined {
  const fromMs = parseTime(condition.lastUpdateTime ?? '')
  return fromMs === undefined ? undefined : fromMs + (deployment.spec.progressDeadlineSeconds ?? 600) * 1000
}

/**
 * Returns the time until a stalled rollout exceeds its progress deadline. Returns undefined if there is no deadline,
 * the rollout is complete, or the deadline was already exceeded.
 */
export function timeUntilDeadlineMs(
  deployment: Deployment,
  status: DeploymentStatus,
  nowMs: number
): number | undefined {
  const condition = findCondition(deployment.status?.conditions, 'Progressing')
  if (!hasProgressDeadline(deployment) || condition === undefined) return undefined
  if (isComplete(deployment, status) || condition.reason === 'ProgressDeadlineExceeded') return undefined
  const atMs = deadlineMs(deployment, condition)
  // Timestamps have a resolution of one second, so wait an extra second to be sure that the deadline has passed.
  return atMs === undefined ? undefined : Math.max(0, atMs - nowMs) + 1000
}

function findReplicaFailure(replicaSets: readonly ReplicaSet[], newest: ReplicaSet | undefined): Condition | undefined {
  for (const replicaSet of newest === undefined ? replicaSets : [newest, ...replicaSets]) {
    const found = findCondition(replicaSet.status?.conditions, 'ReplicaFailure')
    if (found !== undefined)
      return {
        ...found,
        ...(found.lastTransitionTime === undefined ? {} : { lastUpdateTime: found.lastTransitionTime })
      }
  }
  return undefined
}

/**
 * Returns the Progressing condition to set when the Deployment is paused or resumed. Returns undefined if nothing
 * changed or the progress deadline was already exceeded.
 */
export function pausedCondition(deployment: Deployment, nowMs: number): Condition | undefined {
  if (!hasProgressDeadline(deployment)) return undefined
  const current = findCondition(deployment.status?.conditions, 'Progressing')
  if (current?.reason === 'ProgressDeadlineExceeded') return undefined
  const hasPausedCondition = current?.reason === 'DeploymentPaused'
  if (deployment.spec.paused === true && !hasPausedCondition)
    return progressingCondition('Unknown', 'DeploymentPaused', 'Deployment is paused', nowMs)
  if (deployment.spec.paused !== true && hasPausedCondition)
    return progressingCondition('Unknown', 'DeploymentResumed', 'Deployment is resumed', nowMs)
  return undefined
}
