// Pure functions that apply an autoscaler's stabilization windows, rate limits and replica bounds to a recommended
// replica count. They follow upstream's horizontal.go, both with and without `spec.behavior`.

import type { HorizontalPodAutoscaler, ScalingRules } from '../../kinds/index.js'

/** The recent recommendations and scale events of one autoscaler. */
export interface ScalingHistory {
  readonly recommendations: readonly { readonly replicas: number; readonly atMs: number }[]
  /** `delta` is positive for a scale-up. */
  readonly scaleEvents: readonly { readonly delta: number; readonly atMs: number }[]
}

export const emptyScalingHistory: ScalingHistory = { recommendations: [], scaleEvents: [] }

export interface NormalizedReplicas {
  readonly replicas: number
  /** The count after the stabilization windows, and before the limits. */
  readonly stabilized: number
  readonly ableToScale: ConditionDetails
  readonly scalingLimited: ConditionDetails & { readonly isLimited: boolean }
  readonly history: ScalingHistory
}

interface ConditionDetails {
  readonly reason: string
  readonly message: string
}

const historyMaxMs = 3_600_000 // The longest stabilization window that scaling rules may specify.
// Upstream's default for `--horizontal-pod-autoscaler-downscale-stabilization`.
const defaultDownscaleWindowSeconds = 300

export function normalizeDesiredReplicas(
  { spec }: HorizontalPodAutoscaler,
  current: number,
  desired: number,
  history: ScalingHistory,
  nowMs: number
): NormalizedReplicas {
  const { behavior, minReplicas = 1, maxReplicas } = spec
  const recommendations = history.recommendations.filter(({ atMs }) => atMs > nowMs - historyMaxMs)
  const recommendationsWithin = (seconds: number): number[] =>
    recommendations
      .filter(recommendation => recommendation.atMs > nowMs - seconds * 1000)
      .map(({ replicas }) => replicas)
  const highest = Math.max(
    desired,
    ...recommendationsWithin(behavior?.scaleDown?.stabilizationWindowSeconds ?? defaultDownscaleWindowSeconds)
  )
  const lowest = Math.min(desired, ...recommendationsWithin(behavior?.scaleUp?.stabilizationWindowSeconds ?? 0))
  // Without `behavior`, the highest recent recommendation is used regardless of the current replica count.
  const stabilized = behavior === undefined ? highest : Math.min(Math.max(current, lowest), highest)
  const limits = {
    minReplicas: minReplicas,
    maxReplicas: maxReplicas,
    ...rateLimits(behavior, current, history, nowMs)
  }
  const { replicas, reason, message } = clampReplicas(current, stabilized, limits, behavior !== undefined)
  return {
    replicas,
    stabilized,
    ableToScale:
      stabilized === desired
        ? readyForNewScale
        : desired >= current && behavior !== undefined
          ? stabilizedUp
          : stabilizedDown,
    scalingLimited: { isLimited: replicas !== stabilized, reason, message },
    history: {
      recommendations: [...recommendations, { replicas: desired, atMs: nowMs }],
      scaleEvents: history.scaleEvents
    }
  }
}

export const recordScaleEvent = (history: ScalingHistory, delta: number, nowMs: number): ScalingHistory => ({
  ...history,
  scaleEvents: [...history.scaleEvents.filter(({ atMs }) => atMs > nowMs - historyMaxMs), { delta, atMs: nowMs }]
})

const readyForNewScale = { reason: 'ReadyForNewScale', message: 'recommended size matches current size' }
const stabilizedUp = {
  reason: 'ScaleUpStabilized',
  message: 'recent recommendations were lower than current one, applying the lowest recent recommendation'
}
const stabilizedDown = {
  reason: 'ScaleDownStabilized',
  message: 'recent recommendations were higher than current one, applying the highest recent recommendation'
}

interface ReplicaLimits {
  readonly minReplicas: number
  readonly maxReplicas: number
  readonly scaleUpLimit: number // The highest replica count that the rate limit allows.
  readonly scaleDownLimit: number // The lowest replica count that the rate limit allows.
}

const scaleUpLimitFactor = 2
const scaleUpLimitMinimum = 4

function rateLimits(
  behavior: HorizontalPodAutoscaler['spec']['behavior'],
  current: number,
  history: ScalingHistory,
  nowMs: number
): Pick<ReplicaLimits, 'scaleUpLimit' | 'scaleDownLimit'> {
  if (behavior === undefined)
    return { scaleUpLimit: Math.max(scaleUpLimitFactor * current, scaleUpLimitMinimum), scaleDownLimit: 0 }
  return {
    scaleUpLimit: Math.max(current, rateLimit(behavior.scaleUp ?? {}, 1, current, history, nowMs)),
    scaleDownLimit: Math.min(current, rateLimit(behavior.scaleDown ?? {}, -1, current, history, nowMs))
  }
}

/**
 * Returns the furthest replica count that the policies allow when scaling up (1) or down (-1). Each policy limits the
 * change since the start of its period.
 */
function rateLimit(
  { selectPolicy, policies = [] }: ScalingRules,
  direction: 1 | -1,
  current: number,
  history: ScalingHistory,
  nowMs: number
): number {
  if (selectPolicy === 'Disabled') return current
  const proposals = policies.map(({ type, value, periodSeconds }) => {
    const recent = history.scaleEvents.filter(({ atMs }) => atMs > nowMs - periodSeconds * 1000)
    const periodStartReplicas = current - recent.reduce((total, { delta }) => total + delta, 0)
    if (type === 'Pods') return periodStartReplicas + direction * value
    const exactLimit = periodStartReplicas * (1 + (direction * value) / 100)
    return direction === 1 ? Math.ceil(exactLimit) : Math.trunc(exactLimit)
  })
  // `Min` selects the policy that allows the smallest change. Otherwise the largest change wins.
  return (selectPolicy === 'Min') === (direction === 1) ? Math.min(...proposals) : Math.max(...proposals)
}

const rateLimited = (direction: string): ConditionDetails => ({
  reason: direction === 'increasing' ? 'ScaleUpLimit' : 'ScaleDownLimit',
  message: `the desired replica count is ${direction} faster than the maximum scale rate`
})
const tooManyReplicas = {
  reason: 'TooManyReplicas',
  message: 'the desired replica count is more than the maximum replica count'
}
const tooFewReplicas = {
  reason: 'TooFewReplicas',
  message: 'the desired replica count is less than the minimum replica count'
}
const desiredWithinRange = { reason: 'DesiredWithinRange', message: 'the desired count is within the acceptable range' }

function clampReplicas(
  current: number,
  desired: number,
  { minReplicas, maxReplicas, scaleUpLimit, scaleDownLimit }: ReplicaLimits,
  hasBehavior: boolean
): ConditionDetails & { readonly replicas: number } {
  const upperBound = Math.min(maxReplicas, scaleUpLimit)
  const lowerBound = Math.max(minReplicas, scaleDownLimit)
  if (desired > upperBound && (desired > current || !hasBehavior))
    return { replicas: upperBound, ...(maxReplicas > scaleUpLimit ? rateLimited('increasing') : tooManyReplicas) }
  if (desired < lowerBound && (desired < current || !hasBehavior))
    return { replicas: lowerBound, ...(minReplicas < scaleDownLimit ? rateLimited('decreasing') : tooFewReplicas) }
  return { replicas: desired, ...desiredWithinRange }
}
