// Budget plan: how many pods a PodDisruptionBudget can spare. Pure. Upstream's pkg/controller/disruption.

import { getOwn } from '../../../runtime/std/index.js'
import type { Pod, PodDisruptionBudget, PodDisruptionBudgetStatus } from '../../kinds/index.js'
import { type Condition, findCondition, isBeingDeleted, parseTime, setCondition } from '../../object/index.js'
import { scaled } from '../deployment/rollout-bounds.js'
import { isPodReady, isPodTerminal } from '../pods/pod-state.js'

/** How long an evicted pod may take until it is being deleted; else the eviction came to nothing. */
export const disruptionMaxMs = 120_000

/** Whether the budget counts from the sizes of the workloads that its pods belong to, not from the pods that there are. */
export const needsScale = ({ spec }: PodDisruptionBudget): boolean =>
  spec.maxUnavailable !== undefined || typeof spec.minAvailable === 'string'

export interface Expected {
  readonly expectedPods: number
  readonly desiredHealthy: number
}

/** `scale`: how many pods the workloads of these pods should have. */
export function expectedOf({ spec }: PodDisruptionBudget, pods: number, scale: number): Expected {
  const { minAvailable, maxUnavailable } = spec
  if (maxUnavailable !== undefined) {
    return { expectedPods: scale, desiredHealthy: Math.max(0, scale - scaled(maxUnavailable, scale, Math.ceil)) }
  }
  if (typeof minAvailable === 'string') return { expectedPods: scale, desiredHealthy: scaled(minAvailable, scale, Math.ceil) }
  return minAvailable === undefined ? { expectedPods: 0, desiredHealthy: 0 } : { expectedPods: pods, desiredHealthy: minAvailable }
}

export interface Judged {
  readonly status: PodDisruptionBudgetStatus
  /** Evicted long ago, and still there. */
  readonly kept: readonly Pod[]
  readonly recheckMs: number | undefined
}

export function judgeBudget(budget: PodDisruptionBudget, pods: readonly Pod[], expected: Expected, nowMs: number): Judged {
  const { disruptedPods: before = {}, conditions } = budget.status ?? {}
  const disruptedPods: Record<string, string> = {}
  const kept: Pod[] = []
  let recheckMs: number | undefined
  let currentHealthy = 0
  for (const pod of pods) {
    if (isBeingDeleted(pod)) continue
    const { name = '' } = pod.metadata
    const disrupted = getOwn(before, name)
    const endMs = disrupted === undefined ? undefined : (parseTime(disrupted) ?? 0) + disruptionMaxMs
    if (disrupted !== undefined && endMs !== undefined && endMs >= nowMs) {
      disruptedPods[name] = disrupted
      recheckMs = Math.min(recheckMs ?? endMs, endMs)
      continue
    }
    if (disrupted !== undefined) kept.push(pod)
    if (isPodReady(pod)) currentHealthy++
  }
  const { expectedPods, desiredHealthy } = expected
  // Without pods none is allowed: the first to come are safe before this is looked at again.
  const disruptionsAllowed = expectedPods <= 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy)
  const status = {
    currentHealthy,
    desiredHealthy,
    expectedPods,
    disruptionsAllowed,
    ...(Object.keys(disruptedPods).length === 0 ? {} : { disruptedPods }),
    observedGeneration: budget.metadata.generation ?? 0,
    conditions: [...allowedCondition(conditions, disruptionsAllowed, budget.metadata.generation, nowMs)]
  }
  return { status, kept, recheckMs }
}

function allowedCondition(
  conditions: readonly Condition[] | undefined,
  allowed: number,
  generation: number | undefined,
  nowMs: number
): readonly Condition[] {
  const [status, reason] = allowed > 0 ? ['True', 'SufficientPods'] : ['False', 'InsufficientPods']
  const condition = { type: 'DisruptionAllowed', status: status as string, reason: reason as string, message: '' }
  return setCondition(conditions, generation === undefined ? condition : { ...condition, observedGeneration: generation }, nowMs)
}

/** When to take back the word that the pod is about to go; undefined: it stands, or there is none. */
export function staleAtMs(pod: Pod): number | undefined {
  const condition = findCondition(pod.status?.conditions, 'DisruptionTarget')
  if (condition?.status !== 'True' || condition.reason === 'TerminationByKubelet') return undefined
  if (isBeingDeleted(pod) || isPodTerminal(pod)) return undefined
  return (parseTime(condition.lastTransitionTime ?? '') ?? 0) + disruptionMaxMs
}
