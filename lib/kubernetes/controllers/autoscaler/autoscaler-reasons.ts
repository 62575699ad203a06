// Says why an autoscaler changes the size of its target, and why it does not.

import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf } from '../../client/index.js'
import type { HorizontalPodAutoscaler, MetricSpec, MetricStatus, Scale } from '../../kinds/index.js'
import { type Condition, findCondition } from '../../object/index.js'
import { nameInSentence, type Why } from '../reasons.js'

interface MetricValue {
  readonly averageUtilization?: number | undefined
  readonly averageValue?: string | undefined
  readonly value?: string | undefined
}

const sourceOf = <T extends MetricSpec | MetricStatus>(metric: T) =>
  (metric.resource ?? metric.containerResource ?? metric.pods ?? metric.object ?? metric.external ?? {}) as {
    readonly name?: string
    readonly metric?: { readonly name: string }
    readonly target?: MetricValue
    readonly current?: MetricValue
  }

/** Returns a clause such as `cpu was at 90% with a target of 50%`. */
export function describeMetric(spec: MetricSpec, status: MetricStatus): string {
  const { name, metric, target = {} } = sourceOf(spec)
  const { current = {} } = sourceOf(status)
  const format = ({ averageUtilization, averageValue, value }: MetricValue): string => {
    if (target.averageUtilization !== undefined) return `${averageUtilization ?? 0}%`
    return (target.averageValue === undefined ? value : averageValue) ?? '0'
  }
  return `${name ?? metric?.name} was at ${format(current)} with a target of ${format(target)}`
}

/**
 * `proposal` is the metric that asked for the most replicas. Without one, the target was outside the autoscaler's
 * range.
 */
export function explainRescale(
  autoscaler: HorizontalPodAutoscaler,
  scale: Scale,
  replicas: number,
  proposal: { readonly replicas: number; readonly description: string; readonly stabilized: number } | undefined
): Why {
  const causes = [lastChangeOf(autoscaler, 'spec')]
  if (proposal === undefined) {
    const field = replicas < (scale.spec?.replicas ?? 0) ? 'maxReplicas' : 'minReplicas'
    return {
      reason: `${nameInSentence(autoscaler)} had a ${field} of ${replicas}`,
      causes: [...causes, lastChangeOf(scale, 'replicas')]
    }
  }
  const { description, stabilized } = proposal
  const request = `${description}, which asked for ${formatCount(proposal.replicas, 'replica')}`
  if (stabilized === proposal.replicas) return { reason: stabilized === replicas ? description : request, causes }
  const recommendation = `an earlier recommendation of ${formatCount(stabilized, 'replica')}`
  return { reason: `its stabilization window had ${recommendation}, although ${request}`, causes }
}

const limitFields = new Map([
  ['TooManyReplicas', 'its maxReplicas, although the metrics ask for more'],
  ['TooFewReplicas', 'its minReplicas, although the metrics ask for fewer']
])

/** `conditions` are those that a sync is about to write. */
export function holdOfAutoscaler(
  { spec }: HorizontalPodAutoscaler,
  conditions: readonly Condition[]
): Hold | undefined {
  const target = `${spec.scaleTargetRef.kind} ${spec.scaleTargetRef.name}`
  const ability = findCondition(conditions, 'AbleToScale')
  const failure = [ability, findCondition(conditions, 'ScalingActive')].find(condition => condition?.status === 'False')
  if (failure !== undefined)
    return { text: `does not scale ${target}: ${failure.message?.replace(/^the HPA (controller )?was/, 'it is')}` }
  const limit = findCondition(conditions, 'ScalingLimited')
  const field = limit?.status === 'True' ? limitFields.get(limit.reason ?? '') : undefined
  if (field !== undefined) return { text: `keeps ${target} at ${field}` }
  if (limit?.status === 'True') return { text: `scales ${target} in steps: ${limit.message}` }
  const direction = /^Scale(Up|Down)Stabilized$/.exec(ability?.reason ?? '')?.[1]?.toLowerCase()
  return direction === undefined
    ? undefined
    : { text: `does not scale ${target} ${direction} until its stabilization window has passed` }
}
