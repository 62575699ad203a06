// Pure functions that compute how many disruptions a PodDisruptionBudget allows. They follow upstream's
// pkg/controller/disruption.

import { getOwn } from '../../../runtime/std/index.js'
import type { Pod, PodDisruptionBudget, PodDisruptionBudgetStatus } from '../../kinds/index.js'
import { type Condition, findCondition, isBeingDeleted, parseTime, setCondition } from '../../object/index.js'
import { resolveIntOrPercent } from '../deployment/rollout-bounds.js'
import { isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'

/** If the deletion of an evicted pod has not started within this time, the eviction is assumed to have failed. */
export const deletionTimeoutMs = 120_000

/**
 * Returns whether the budget is computed from the desired size of the pods' workloads instead of the number of existing
 * pods.
 */
export const needsScale = ({ spec }: PodDisruptionBudget): boolean =>
  spec.maxUnavailable !== undefined || typeof spec.minAvailable === 'string'

export interface ExpectedPodCounts {
  readonly expectedPods: number
  readonly desiredHealthy: number
}

/** `scale` is the total desired replica count of the workloads that own the selected pods. */
export function calculateExpectedPodCounts(
  { spec }: PodDisruptionBudget,
  pods: number,
  scale: number
): ExpectedPodCounts {
  const { minAvailable, maxUnavailable } = spec
  if (maxUnavailable !== undefined) {
    return {
      expectedPods: scale,
      desiredHealthy: Math.max(0, scale - resolveIntOrPercent(maxUnavailable, scale, Math.ceil))
    }
  }
  if (typeof minAvailable === 'string')
    return { expectedPods: scale, desiredHealthy: resolveIntOrPercent(minAvailable, scale, Math.ceil) }
  return minAvailable === undefined
    ? { expectedPods: 0, desiredHealthy: 0 }
    : { expectedPods: pods, desiredHealthy: minAvailable }
}

export interface BudgetEvaluation {
  readonly status: PodDisruptionBudgetStatus
  /** The pods that were evicted but not deleted within the timeout. */
  readonly undeletedPods: readonly Pod[]
  readonly recheckMs: number | undefined
}

export function evaluateBudget(
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
  expected: ExpectedPodCounts,
  nowMs: number
): BudgetEvaluation {
  const { disruptedPods: oldDisruptedPods = {}, conditions } = budget.status ?? {}
  const disruptedPods: Record<string, string> = {}
  const undeletedPods: Pod[] = []
  let recheckMs: number | undefined
  let currentHealthy = 0
  for (const pod of pods) {
    if (isBeingDeleted(pod)) continue
    const { name = '' } = pod.metadata
    const evictionTime = getOwn(oldDisruptedPods, name)
    const endMs = evictionTime === undefined ? undefined : (parseTime(evictionTime) ?? 0) + deletionTimeoutMs
    if (evictionTime !== undefined && endMs !== undefined && endMs >= nowMs) {
      disruptedPods[name] = evictionTime
      recheckMs = Math.min(recheckMs ?? endMs, endMs)
      continue
    }
    if (evictionTime !== undefined) undeletedPods.push(pod)
    if (isPodReady(pod)) currentHealthy++
  }
  const { expectedPods, desiredHealthy } = expected
  // Allow no disruptions while no pods are expected. This protects the first pods that appear until the next sync.
  const disruptionsAllowed = expectedPods <= 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy)
  const status = {
    currentHealthy,
    desiredHealthy,
    expectedPods,
    disruptionsAllowed,
    ...(Object.keys(disruptedPods).length === 0 ? {} : { disruptedPods }),
    observedGeneration: budget.metadata.generation ?? 0,
    conditions: [...withDisruptionAllowed(conditions, disruptionsAllowed, budget.metadata.generation, nowMs)]
  }
  return { status, undeletedPods, recheckMs }
}

function withDisruptionAllowed(
  conditions: readonly Condition[] | undefined,
  allowed: number,
  generation: number | undefined,
  nowMs: number
): readonly Condition[] {
  const [status, reason] = allowed > 0 ? ['True', 'SufficientPods'] : ['False', 'InsufficientPods']
  const condition = { type: 'DisruptionAllowed', status: status as string, reason: reason as string, message: '' }
  return setCondition(
    conditions,
    generation === undefined ? condition : { ...condition, observedGeneration: generation },
    nowMs
  )
}

/**
 * Returns the time at which the pod's DisruptionTarget condition becomes stale and should be reset. Returns undefined
 * if the condition is not set or must be kept.
 */
export function disruptionTargetStaleAtMs(pod: Pod): number | undefined {
  const condition = findCondition(pod.status?.conditions, 'DisruptionTarget')
  if (condition?.status !== 'True' || condition.reason === 'TerminationByKubelet') return undefined
  if (isBeingDeleted(pod) || isPodTerminal(pod)) return undefined
  return (parseTime(condition.lastTransitionTime ?? '') ?? 0) + deletionTimeoutMs
}
