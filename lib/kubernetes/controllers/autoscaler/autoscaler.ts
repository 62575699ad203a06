// The HorizontalPodAutoscaler controller sets the replica count of a scalable resource from its metrics, every 15
// seconds of cluster time. This file makes the API calls. The calculations are in `replica-calculator.ts` and
// `scaling-behavior.ts`.

import type { Cause, Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, lastChangeOf, type Resource, resources } from '../../client/index.js'
import type { HorizontalPodAutoscaler, MetricStatus, Pod, Scale, ScaleTarget } from '../../kinds/index.js'
import {
  type Condition,
  formatTime,
  historyNameOf,
  isConditionTrue,
  matchesLabels,
  milliValue,
  objectKey,
  parseLabelSelector,
  quantity,
  removeCondition,
  semanticEqual,
  setCondition
} from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import type { Failure } from '../reasons.js'
import {
  describeTarget,
  explainRescale,
  holdOfAutoscaler,
  holdOfFailedSync,
  type Recommendation
} from './autoscaler-reasons.js'
import { formatMetricFailure, metricFailureReason } from './format-metric-names-and-errors.js'
import { computeReplicasForMetric, type MetricContext } from './propose-replicas-from-metrics.js'
import { MetricError, type Tolerance } from './replica-calculator.js'
import {
  emptyScalingHistory,
  normalizeDesiredReplicas,
  recordScaleEvent,
  type ScalingHistory
} from './scaling-behavior.js'

export const autoscalerController: ControllerDefinition = {
  name: 'horizontal-pod-autoscaler',
  queueName: 'horizontalpodautoscaler',
  startTriggers: [{ resource: resources.horizontalPodAutoscalers }],
  start: scope => new AutoscalerController(scope)
}

const syncPeriodMs = 15_000 // Upstream's default for `--horizontal-pod-autoscaler-sync-period`.
const attemptsMax = 5 // Limits the attempts to update the scale when other writers cause conflicts.
const defaultTolerance = 0.1 // Upstream's default for `--horizontal-pod-autoscaler-tolerance`.
const belowMinReason = 'Current number of replicas below Spec.MinReplicas'

interface TargetScale {
  readonly resource: Resource<Scale>
  readonly scale: Scale
}

interface DesiredSize {
  readonly replicas: number
  readonly reason: string // The reason as upstream words it in events.
  readonly recommendation?: Recommendation
}

interface HighestProposal extends Omit<Recommendation, 'stabilized'> {
  readonly name: string
}

/** Collects the status fields that one sync will write, apart from the replica counts. */
class StatusDraft {
  conditions: readonly Condition[]
  metrics: readonly MetricStatus[]
  observedGeneration: number | undefined
  /** What has stopped this sync. The conditions cannot say that, because some are left over from earlier syncs. */
  failure: Failure | undefined
  readonly #nowMs: number

  constructor({ status }: HorizontalPodAutoscaler, nowMs: number) {
    this.conditions = status?.conditions ?? []
    // The previous metrics stay in the status until the target's scale has been read.
    this.metrics = status?.currentMetrics ?? []
    this.observedGeneration = status?.observedGeneration
    this.#nowMs = nowMs
  }

  setCondition(
    type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited' | 'ScaledToZero',
    isTrue: boolean,
    reason: string,
    message: string
  ): void {
    this.conditions = setCondition(
      this.conditions,
      { type, status: isTrue ? 'True' : 'False', reason, message },
      this.#nowMs
    )
  }

  fail(type: 'AbleToScale' | 'ScalingActive', reason: string, message: string, causes: readonly Cause[] = []): void {
    this.setCondition(type, false, reason, message)
    this.failure = { message, causes }
  }
}

class AutoscalerController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #histories = new Map<string, ScalingHistory>()
  readonly #selectors = new Map<string, string>() // The pod selector that each autoscaler used last.
  readonly #expectations
  readonly #queue
  readonly #autoscalers
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('horizontal-pod-autoscaler')
    this.#expectations = scope.expectations()
    this.#queue = scope.loop({
      workers: scope.options.concurrentHorizontalPodAutoscalerSyncs,
      reconcile: key => this.#reconcile(key)
    })
    this.#autoscalers = scope.informer({ resource: resources.horizontalPodAutoscalers })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { namespace: indexers.namespace } })
    const enqueue = ({ metadata }: HorizontalPodAutoscaler): void => this.#queue.add(objectKey(metadata))
    this.#autoscalers.addHandler({
      add: enqueue,
      update: (old, autoscaler) => (semanticEqual(old.spec, autoscaler.spec) ? undefined : enqueue(autoscaler)),
      delete: enqueue
    })
    scope.endHoldsOnDeletion(this.#autoscalers)
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const autoscaler = this.#autoscalers.store.get(key)
    if (autoscaler === undefined) {
      this.#histories.delete(key)
      this.#selectors.delete(key)
      return 'done'
    }
    // A failed sync also waits for the regular period, because retrying sooner would not make metrics available sooner.
    this.#scope.addPeriodic(this.#queue, key, syncPeriodMs, 'cluster')
    if (this.#scope.gates.has('StaleControllerConsistencyHPA') && !this.#expectations.areMet(key)) return 'done'
    const draft = new StatusDraft(autoscaler, this.#scope.ctx.clusterMs)
    const target = yield* this.#getScale(autoscaler)
    if ('message' in target) {
      this.#recorder.event(autoscaler, 'Warning', 'FailedGetScale', target.message)
      draft.fail(
        'AbleToScale',
        'FailedGetScale',
        `the HPA controller was unable to get the target's current scale: ${target.message}`,
        target.causes
      )
      this.#publishHold(autoscaler, draft, undefined)
      yield* this.#updateStatus(autoscaler, draft, autoscaler.status?.currentReplicas ?? 0, undefined)
      return 'done'
    }
    draft.metrics = []
    draft.observedGeneration = this.#scope.gates.has('HPAGeneration')
      ? (autoscaler.metadata.generation ?? 0)
      : undefined
    draft.setCondition(
      'AbleToScale',
      true,
      'SucceededGetScale',
      "the HPA controller was able to get the target's current scale"
    )
    const current = target.scale.spec?.replicas ?? 0
    if (!this.#histories.has(key)) {
      this.#histories.set(key, {
        ...emptyScalingHistory,
        recommendations: [{ replicas: current, atMs: this.#scope.ctx.clusterMs }]
      })
    }
    const desired = yield* this.#computeDesiredReplicas(key, autoscaler, target.scale, draft)
    if (desired === undefined || desired.replicas === current) {
      this.#publishHold(autoscaler, draft, desired)
      yield* this.#updateStatus(autoscaler, draft, current, desired?.replicas)
      return 'done'
    }
    const why = explainRescale(autoscaler, target.scale, desired.replicas, desired.recommendation)
    const isScaled = yield* this.#scope.because(why, this.#rescale(key, autoscaler, target, desired, draft))
    const action = `scaled ${describeTarget(autoscaler)} from ${current} to ${desired.replicas}`
    if (isScaled) this.#scope.ctx.recordDecision(historyNameOf(autoscaler), action, why)
    this.#publishHold(autoscaler, draft, desired)
    yield* this.#updateStatus(autoscaler, draft, current, isScaled ? desired.replicas : undefined, isScaled)
    return 'done'
  }

  #publishHold(autoscaler: HorizontalPodAutoscaler, { failure }: StatusDraft, desired: DesiredSize | undefined): void {
    const { holds } = this.#scope
    if (failure !== undefined) holds.set(autoscaler, holdOfFailedSync(autoscaler, failure))
    else if (desired?.recommendation === undefined) holds.set(autoscaler, undefined)
    else holds.set(autoscaler, holdOfAutoscaler(autoscaler, desired.replicas, desired.recommendation))
  }

  /** Returns the desired replica count and the reason for it, or undefined if the count cannot be computed. */
  *#computeDesiredReplicas(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    scale: Scale,
    draft: StatusDraft
  ): Flow<DesiredSize | undefined> {
    const { minReplicas = 1, maxReplicas } = autoscaler.spec
    const current = scale.spec?.replicas ?? 0
    if (current === 0 && !this.#canScaleFromZero(autoscaler)) {
      draft.fail(
        'ScalingActive',
        'ScalingDisabled',
        'scaling is disabled since the replica count of the target is zero',
        [lastChangeOf(scale, 'replicas')]
      )
      return { replicas: 0, reason: '' }
    }
    if (current > maxReplicas)
      return { replicas: maxReplicas, reason: 'Current number of replicas above Spec.MaxReplicas' }
    if (current > 0 && current < minReplicas) return { replicas: minReplicas, reason: belowMinReason }
    const proposal = yield* this.#computeReplicasForMetrics(key, autoscaler, scale, draft)
    if (proposal === undefined) return undefined
    const { replicas, stabilized, ableToScale, scalingLimited, history } = normalizeDesiredReplicas(
      autoscaler,
      current,
      proposal.replicas,
      this.#histories.get(key) ?? emptyScalingHistory,
      this.#scope.ctx.clusterMs
    )
    this.#histories.set(key, history)
    draft.setCondition('AbleToScale', true, ableToScale.reason, ableToScale.message)
    draft.setCondition('ScalingLimited', scalingLimited.isLimited, scalingLimited.reason, scalingLimited.message)
    const fallbackReason = current === 0 ? belowMinReason : 'All metrics below target'
    return {
      replicas: Math.max(replicas, minReplicas),
      reason: proposal.replicas > current ? `${proposal.name} above target` : fallbackReason,
      recommendation: { ...proposal, stabilized }
    }
  }

  /**
   * Returns whether a target with zero replicas may be scaled up. Since 1.36, this is allowed only if the autoscaler
   * itself scaled it to zero.
   */
  #canScaleFromZero({ spec, status }: HorizontalPodAutoscaler): boolean {
    const { gates } = this.#scope
    if (!gates.has('ScaledToZeroCondition')) return spec.minReplicas === 0
    return gates.has('HPAScaleToZero') && isConditionTrue(status?.conditions, 'ScaledToZero')
  }

  #updateScaledToZeroCondition(draft: StatusDraft, replicas: number): void {
    const { gates } = this.#scope
    if (!gates.has('ScaledToZeroCondition')) return
    if (!gates.has('HPAScaleToZero')) draft.conditions = removeCondition(draft.conditions, 'ScaledToZero')
    else if (replicas === 0)
      draft.setCondition('ScaledToZero', true, 'ScaledToZero', 'the HPA controller scaled the workload to zero')
    else
      draft.setCondition(
        'ScaledToZero',
        false,
        'NotScaledToZero',
        'the HPA controller did not scale the workload to zero'
      )
  }

  /**
   * Returns the highest replica count that any metric proposes. Metrics that fail are ignored, unless all of them fail
   * or the remaining ones would scale the target down. In those cases the result is undefined.
   */
  *#computeReplicasForMetrics(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    scale: Scale,
    draft: StatusDraft
  ): Flow<HighestProposal | undefined> {
    const { metrics = [] } = autoscaler.spec
    const replicas = scale.spec?.replicas ?? 0
    const target = this.#buildMetricContext(key, autoscaler, scale, draft)
    if (target === undefined) return undefined
    let highest: HighestProposal | undefined
    const failures: { reason: string; error: MetricError; eventMessage: string }[] = []
    const statuses: MetricStatus[] = []
    for (const metric of metrics) {
      try {
        const proposal = yield* computeReplicasForMetric(this.#scope.client, target, metric)
        statuses.push(proposal.status)
        if (highest === undefined || proposal.replicas > highest.replicas) highest = { ...proposal, metric }
      } catch (error) {
        if (!(error instanceof MetricError)) throw error
        const reason = metricFailureReason(metric)
        this.#recorder.event(autoscaler, 'Warning', reason, error.message)
        failures.push({ reason, error, eventMessage: formatMetricFailure(metric, error.message) })
        statuses.push({ type: '' })
      }
    }
    draft.metrics = statuses
    const [first] = failures
    if (first !== undefined && (highest === undefined || highest.replicas < replicas)) {
      draft.fail(
        'ScalingActive',
        first.reason,
        `the HPA was unable to compute the replica count: ${first.error.message}`,
        first.error.causes
      )
      const message = `invalid metrics (${failures.length} invalid out of ${metrics.length}), first error is: ${first.eventMessage}`
      this.#recorder.event(autoscaler, 'Warning', 'FailedComputeMetricsReplicas', message)
      return undefined
    }
    if (highest === undefined) return undefined
    draft.setCondition(
      'ScalingActive',
      true,
      'ValidMetricFound',
      `the HPA was able to successfully calculate a replica count from ${highest.name}`
    )
    return highest
  }

  #buildMetricContext(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    scale: Scale,
    draft: StatusDraft
  ): MetricContext | undefined {
    const { ctx, gates } = this.#scope
    const { selector = '' } = scale.status ?? {}
    const fail = (event: string, reason: string, message: string, conditionMessage = message): undefined => {
      for (const eventReason of [event, 'FailedComputeMetricsReplicas'])
        this.#recorder.event(autoscaler, 'Warning', eventReason, message)
      draft.fail('ScalingActive', reason, conditionMessage)
    }
    if (selector === '') {
      return fail(
        'SelectorRequired',
        'InvalidSelector',
        'selector is required',
        "the HPA target's scale is missing a selector"
      )
    }
    this.#selectors.set(key, selector)
    const pods = this.#selectPods(autoscaler, selector)
    const overlapping = [...this.#selectors].filter(
      ([other, text]) =>
        other !== key && sameNamespace(other, key) && this.#selectPods(autoscaler, text).some(pod => pods.includes(pod))
    )
    if (overlapping.length > 0) {
      const keys = [key, ...overlapping.map(([other]) => other)]
      const controlledBy = gates.has('AutoscalerMessagesReworded')
        ? `more than one HPA (e.g. [${keys.slice(0, 2).join(' ')}])`
        : `multiple HPAs: [${keys.join(' ')}]`
      const message = `pods by selector ${selector} are controlled by ${controlledBy}`
      return fail('AmbiguousSelector', 'AmbiguousSelector', message)
    }
    const replicas = scale.spec?.replicas ?? 0
    const tolerance = toleranceOf(autoscaler)
    return {
      autoscaler,
      selector,
      pods,
      replicas,
      statusReplicas: scale.status?.replicas ?? 0,
      tolerance,
      nowMs: ctx.clusterMs,
      gates
    }
  }

  #selectPods({ metadata }: HorizontalPodAutoscaler, text: string): readonly Pod[] {
    const parsed = parseLabelSelector(text)
    if (!parsed.ok) return []
    return this.#pods.store
      .byIndex('namespace', metadata.namespace ?? '')
      .filter(pod => matchesLabels(parsed.selector, pod.metadata.labels))
  }

  // Reading and updating the scale target ------------------------------------------------------------

  /** Returns the target's resource and its current scale, or the failure. */
  *#getScale({ metadata, spec }: HorizontalPodAutoscaler): Flow<TargetScale | Failure> {
    const { apiVersion = 'v1', kind, name }: ScaleTarget = spec.scaleTargetRef
    const resource = yield* this.#scope.kinds.findInGroup(apiVersion, kind)
    if (resource === undefined)
      return { message: `no matches for kind "${kind}" in group "${apiVersion.split('/').slice(0, -1).join('')}"` }
    const targetRef = { namespace: metadata.namespace, name }
    // The cast is safe because only the `scale` subresource is read and written.
    const scaleResource = resource as Resource<Scale>
    const found = yield* this.#scope.client.get(scaleResource, targetRef, { subresource: 'scale' })
    return found.ok ? { resource: scaleResource, scale: found.value } : found.error
  }

  *#rescale(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    { resource, scale }: TargetScale,
    { replicas, reason }: DesiredSize,
    draft: StatusDraft
  ): Flow<boolean> {
    const { ctx, client } = this.#scope
    const { clusterMs } = ctx
    const write = (base: Scale) =>
      client.update(resource, { ...base, spec: { ...base.spec, replicas } }, { subresource: 'scale' })
    let result = yield* write(scale)
    for (let attempts = 1; attempts < attemptsMax && !result.ok && result.error.reason === 'Conflict'; attempts++) {
      const latest = yield* client.get(resource, scale.metadata, { subresource: 'scale' })
      if (latest.ok) result = yield* write(latest.value)
    }
    if (!result.ok) {
      const { message, causes } = result.error
      this.#recorder.event(
        autoscaler,
        'Warning',
        'FailedRescale',
        `New size: ${replicas}; reason: ${reason}; error: ${message}`
      )
      draft.fail(
        'AbleToScale',
        'FailedUpdateScale',
        `the HPA controller was unable to update the target scale: ${message}`,
        causes
      )
      return false
    }
    draft.setCondition(
      'AbleToScale',
      true,
      'SucceededRescale',
      `the HPA controller was able to update the target scale to ${replicas}`
    )
    this.#updateScaledToZeroCondition(draft, replicas)
    this.#recorder.event(autoscaler, 'Normal', 'SuccessfulRescale', `New size: ${replicas}; reason: ${reason}`)
    this.#histories.set(
      key,
      recordScaleEvent(
        this.#histories.get(key) ?? emptyScalingHistory,
        replicas - (scale.spec?.replicas ?? 0),
        clusterMs
      )
    )
    return true
  }

  *#updateStatus(
    autoscaler: HorizontalPodAutoscaler,
    draft: StatusDraft,
    currentReplicas: number,
    desired: number | undefined,
    isScaled = false
  ): Flow<void> {
    const { lastScaleTime, desiredReplicas = 0 } = autoscaler.status ?? {}
    const scaleTime = isScaled ? formatTime(this.#scope.ctx.clusterMs) : lastScaleTime
    const status = {
      currentReplicas,
      desiredReplicas: desired ?? desiredReplicas,
      ...(scaleTime === undefined ? {} : { lastScaleTime: scaleTime }),
      ...(draft.metrics.length === 0 ? {} : { currentMetrics: [...draft.metrics] }),
      ...(draft.observedGeneration === undefined ? {} : { observedGeneration: draft.observedGeneration }),
      conditions: [...draft.conditions]
    }
    if (semanticEqual(status, autoscaler.status)) return
    const client = this.#scope.client.expecting(this.#expectations.of(objectKey(autoscaler.metadata)))
    const result = yield* client.updateStatus(resources.horizontalPodAutoscalers, { ...autoscaler, status })
    if (!result.ok && result.error.reason !== 'NotFound') this.#queue.addRateLimited(objectKey(autoscaler.metadata))
  }
}

const sameNamespace = (a: string, b: string): boolean => a.slice(0, a.indexOf('/')) === b.slice(0, b.indexOf('/'))

function toleranceOf({ spec }: HorizontalPodAutoscaler): Tolerance {
  const parseTolerance = (text: string | undefined): number =>
    text === undefined ? defaultTolerance : milliValue(quantity(text)) / 1000
  return {
    up: parseTolerance(spec.behavior?.scaleUp?.tolerance),
    down: parseTolerance(spec.behavior?.scaleDown?.tolerance)
  }
}
