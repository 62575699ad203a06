// Says why an autoscaler changes the size of its target, and why it does not. Each sentence compares the count that
// the metrics asked for with the counts that the stabilization windows and the limits made of it.

import type { Attribution } from '../../../runtime/actor/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf, nameInSentence } from '../../client/index.js'
import type { HorizontalPodAutoscaler, MetricSpec, MetricStatus, Scale } from '../../kinds/index.js'
import type { Failure } from '../reasons.js'

/** What one sync made of the metric that asked for the most replicas. */
export interface Recommendation {
  readonly metric: MetricSpec
  readonly status: MetricStatus
  /** The number of pods on which the metric's count rests, if it depends on that. */
  readonly podCount?: number | undefined
  /** The count that the metric asked for. */
  readonly replicas: number
  /** The count after the stabilization windows, and before the limits. */
  readonly stabilized: number
}

interface MetricValue {
  readonly averageUtilization?: number | undefined
  readonly averageValue?: string | undefined
  readonly value?: string | undefined
}

const sourceOf = <T extends MetricSpec | MetricStatus>(metric: T) =>
  (metric.resource ?? metric.containerResource ?? metric.pods ?? metric.object ?? metric.external ?? {}) as {
    readonly name?: string
    readonly container?: string
    readonly metric?: { readonly name: string }
    readonly target?: MetricValue
    readonly current?: MetricValue
  }

function describeMetric({ metric, status }: Recommendation): { name: string; value: string; target: string } {
  const source = sourceOf(metric)
  const { target = {}, container } = source
  const format = ({ averageUtilization, averageValue, value }: MetricValue): string => {
    if (target.averageUtilization !== undefined) return `${averageUtilization ?? 0}%`
    return (target.averageValue === undefined ? value : averageValue) ?? '0'
  }
  const name = source.name ?? source.metric?.name ?? ''
  return {
    name: container === undefined ? name : `${name} of the container ${container}`,
    value: format(sourceOf(status).current ?? {}),
    target: format(target)
  }
}

/** Returns a clause such as `cpu was at 90% with a target of 50%`. */
function describeMeasurement(recommendation: Recommendation, current: number): string {
  const { name, value, target } = describeMetric(recommendation)
  const { podCount = current } = recommendation
  const pods = podCount === current ? '' : `, counting ${formatCount(podCount, 'pod')}`
  return `${name} was at ${value} with a target of ${target}${pods}`
}

export const describeTarget = ({ spec }: HorizontalPodAutoscaler): string =>
  `${spec.scaleTargetRef.kind} ${spec.scaleTargetRef.name}`

/** Returns a clause for each rule that has changed the metric's count on its way to `replicas`. */
function describeRules({ spec }: HorizontalPodAutoscaler, recommendation: Recommendation, replicas: number): string[] {
  const { minReplicas = 1, maxReplicas } = spec
  const { stabilized } = recommendation
  const rules: string[] = []
  if (stabilized !== recommendation.replicas)
    rules.push(`its stabilization window had an earlier recommendation of ${formatCount(stabilized, 'replica')}`)
  if (replicas === stabilized) return rules
  if (replicas === maxReplicas && stabilized > replicas) rules.push(`its maxReplicas was ${maxReplicas}`)
  else if (replicas === minReplicas && stabilized < replicas) rules.push(`its minReplicas was ${minReplicas}`)
  else rules.push('its rate limit allowed no larger step')
  return rules
}

/** Without a recommendation, the target was outside the autoscaler's range. */
export function explainRescale(
  autoscaler: HorizontalPodAutoscaler,
  scale: Scale,
  replicas: number,
  recommendation: Recommendation | undefined
): Attribution {
  const causes = [lastChangeOf(autoscaler, 'spec')]
  const current = scale.spec?.replicas ?? 0
  if (recommendation === undefined) {
    const field = replicas < current ? 'maxReplicas' : 'minReplicas'
    return {
      reason: `${nameInSentence(autoscaler)} had a ${field} of ${replicas}`,
      causes: [...causes, lastChangeOf(scale, 'replicas')]
    }
  }
  const measurement = describeMeasurement(recommendation, current)
  const rules = describeRules(autoscaler, recommendation, replicas).join(' and ')
  if (rules === '') return { reason: measurement, causes }
  const request = `${measurement}, which asked for ${formatCount(recommendation.replicas, 'replica')}`
  const followsMetric = Math.sign(recommendation.replicas - current) === Math.sign(replicas - current)
  return { reason: followsMetric ? `${request}, but ${rules}` : `${rules}, although ${request}`, causes }
}

/** `message` is that of the condition that reports the failure. */
export const holdOfFailedSync = (autoscaler: HorizontalPodAutoscaler, { message, causes }: Failure): Hold => ({
  text: `does not scale ${describeTarget(autoscaler)}: ${message.replace(/^the HPA (controller )?was/, 'it is')}`,
  causes
})

/**
 * `replicas` is the size of the target after the sync. The text has no measured value, so that it does not change with
 * every sync.
 */
export function holdOfAutoscaler(
  autoscaler: HorizontalPodAutoscaler,
  replicas: number,
  recommendation: Recommendation
): Hold {
  const { minReplicas = 1, maxReplicas, behavior } = autoscaler.spec
  const target = describeTarget(autoscaler)
  if (recommendation.replicas === replicas) return { text: describeBalance(target, recommendation) }
  const isUp = recommendation.replicas > replicas
  if (isUp && replicas >= maxReplicas)
    return { text: `keeps ${target} at its maxReplicas, although the metrics ask for more` }
  if (!isUp && replicas <= minReplicas)
    return { text: `keeps ${target} at its minReplicas, although the metrics ask for fewer` }
  const direction = isUp ? 'up' : 'down'
  if ((isUp ? behavior?.scaleUp : behavior?.scaleDown)?.selectPolicy === 'Disabled')
    return { text: `does not scale ${target} ${direction}, because the selectPolicy for that is Disabled` }
  const isRateLimited = isUp ? recommendation.stabilized > replicas : recommendation.stabilized < replicas
  if (isRateLimited) return { text: `scales ${target} ${direction} in steps, because of its rate limit` }
  return { text: `does not scale ${target} ${direction} until its stabilization window has passed` }
}

function describeBalance(target: string, recommendation: Recommendation): string {
  const metric = describeMetric(recommendation)
  const size = formatCount(recommendation.replicas, 'replica')
  return `keeps ${target} at ${size}, which is what ${metric.name} asks for with a target of ${metric.target}`
}
