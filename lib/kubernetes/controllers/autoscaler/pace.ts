// Pure functions that apply an autoscaler's stabilization windows, rate limits and replica bounds to a recommended
// replica count. They follow upstream's horizontal.go, both with and without `spec.behavior`.

import type { HorizontalPodAutoscaler, ScalingRules } from '../../kinds/index.js'

/** The recent recommendations and scale events of one autoscaler. */
export interface Past {
  readonly recommended: readonly { readonly replicas: number; readonly atMs: number }[]
  readonly changes: readonly { readonly by: number; readonly atMs: number }[] // The change is positive for a scale-up.
}

export const noPast: Past = { recommended: [], changes: [] }

export interface Paced {
  readonly replicas: number
  readonly able: Said
  readonly limited: Said & { readonly is: boolean }
  readonly past: Past
}

interface Said {
  readonly reason: string
  readonly message: string
}

const pastMaxMs = 3_600_000 // The longest stabilization window that scaling rules may specify.
const downWindowSeconds = 300 // Upstream's default for `--horizontal-pod-autoscaler-downscale-stabilization`.

export function pace({ spec }: HorizontalPodAutoscaler, current: number, desired: number, past: Past, nowMs: number): Paced {
  const { behavior, minReplicas = 1, maxReplicas } = spec
  const recommended = past.recommended.filter(({ atMs }) => atMs > nowMs - pastMaxMs)
  const within = (seconds: number): number[] => recommended.filter(one => one.atMs > nowMs - seconds * 1000).map(({ replicas }) => replicas)
  const highest = Math.max(desired, ...within(behavior?.scaleDown?.stabilizationWindowSeconds ?? downWindowSeconds))
  const lowest = Math.min(desired, ...within(behavior?.scaleUp?.stabilizationWindowSeconds ?? 0))
  // Without `behavior`, the highest recent recommendation is used regardless of the current replica count.
  const stable = behavior === undefined ? highest : Math.min(Math.max(current, lowest), highest)
  const limits = { low: minReplicas, high: maxReplicas, ...rateLimits(behavior, current, past, nowMs) }
  const { replicas, reason, message } = limit(current, stable, limits, behavior !== undefined)
  return {
    replicas,
    able: stable === desired ? ready : desired >= current && behavior !== undefined ? stabilizedUp : stabilizedDown,
    limited: { is: replicas !== stable, reason, message },
    past: { recommended: [...recommended, { replicas: desired, atMs: nowMs }], changes: past.changes }
  }
}

export const changed = (past: Past, by: number, nowMs: number): Past => ({
  ...past,
  changes: [...past.changes.filter(({ atMs }) => atMs > nowMs - pastMaxMs), { by, atMs: nowMs }]
})

const ready = { reason: 'ReadyForNewScale', message: 'recommended size matches current size' }
const stabilizedUp = {
  reason: 'ScaleUpStabilized',
  message: 'recent recommendations were lower than current one, applying the lowest recent recommendation'
}
const stabilizedDown = {
  reason: 'ScaleDownStabilized',
  message: 'recent recommendations were higher than current one, applying the highest recent recommendation'
}

interface Limits {
  readonly low: number
  readonly high: number
  readonly slowestUp: number // The highest replica count that the rate limit allows.
  readonly slowestDown: number // The lowest replica count that the rate limit allows.
}

const upFactor = 2
const upMinimum = 4

function rateLimits(
  behavior: HorizontalPodAutoscaler['spec']['behavior'],
  current: number,
  past: Past,
  nowMs: number
): Pick<Limits, 'slowestUp' | 'slowestDown'> {
  if (behavior === undefined) return { slowestUp: Math.max(upFactor * current, upMinimum), slowestDown: 0 }
  return {
    slowestUp: Math.max(current, rateLimit(behavior.scaleUp ?? {}, 1, current, past, nowMs)),
    slowestDown: Math.min(current, rateLimit(behavior.scaleDown ?? {}, -1, current, past, nowMs))
  }
}

/**
 * Returns the furthest replica count that the policies allow when scaling up (1) or down (-1). Each policy limits the
 * change since the start of its period.
 */
function rateLimit({ selectPolicy, policies = [] }: ScalingRules, way: 1 | -1, current: number, past: Past, nowMs: number): number {
  if (selectPolicy === 'Disabled') return current
  const proposals = policies.map(({ type, value, periodSeconds }) => {
    const recent = past.changes.filter(({ atMs }) => atMs > nowMs - periodSeconds * 1000)
    const start = current - recent.reduce((total, { by }) => total + by, 0)
    if (type === 'Pods') return start + way * value
    const share = start * (1 + (way * value) / 100)
    return way === 1 ? Math.ceil(share) : Math.trunc(share)
  })
  // `Min` selects the policy that allows the smallest change. Otherwise the largest change wins.
  return (selectPolicy === 'Min') === (way === 1) ? Math.min(...proposals) : Math.max(...proposals)
}

const fast = (way: string): Said => ({
  reason: way === 'increasing' ? 'ScaleUpLimit' : 'ScaleDownLimit',
  message: `the desired replica count is ${way} faster than the maximum scale rate`
})
const many = { reason: 'TooManyReplicas', message: 'the desired replica count is more than the maximum replica count' }
const few = { reason: 'TooFewReplicas', message: 'the desired replica count is less than the minimum replica count' }
const fine = { reason: 'DesiredWithinRange', message: 'the desired count is within the acceptable range' }

function limit(
  current: number,
  wanted: number,
  { low, high, slowestUp, slowestDown }: Limits,
  hasRules: boolean
): Said & { readonly replicas: number } {
  const most = Math.min(high, slowestUp)
  const fewest = Math.max(low, slowestDown)
  if (wanted > most && (wanted > current || !hasRules)) return { replicas: most, ...(high > slowestUp ? fast('increasing') : many) }
  if (wanted < fewest && (wanted < current || !hasRules)) return { replicas: fewest, ...(low < slowestDown ? fast('decreasing') : few) }
  return { replicas: wanted, ...fine }
}
