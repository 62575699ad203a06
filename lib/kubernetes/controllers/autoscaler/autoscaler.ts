// The HorizontalPodAutoscaler controller sets the replica count of a scalable resource from its metrics, every 15
// seconds of cluster time. This file makes the API calls. The calculations are in `usage.ts` and `pace.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, type Resource, resources } from '../../client/index.js'
import type { HorizontalPodAutoscaler, MetricStatus, Pod, Scale, ScaleTarget } from '../../kinds/index.js'
import {
  type Condition,
  formatTime,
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
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { failureOf, failureToldOf } from './metric-words.js'
import { askMetric, type Target } from './metrics.js'
import { changed, noPast, type Past, pace } from './pace.js'
import { Fault, type Tolerance } from './usage.js'

export const autoscalerController: ControllerDefinition = {
  name: 'horizontal-pod-autoscaler',
  interests: [{ resource: resources.horizontalPodAutoscalers }],
  needs: [],
  start: scope => new AutoscalerController(scope)
}

const everyMs = 15_000 // Upstream's default for `--horizontal-pod-autoscaler-sync-period`.
const triesMax = 5 // Limits the attempts to update the scale when other writers cause conflicts.
const usualTolerance = 0.1 // Upstream's default for `--horizontal-pod-autoscaler-tolerance`.
const belowMin = 'Current number of replicas below Spec.MinReplicas'

interface Scaled {
  readonly resource: Resource<Scale>
  readonly scale: Scale
}

/** Collects the status fields that one sync will write, apart from the replica counts. */
class Look {
  conditions: readonly Condition[]
  metrics: readonly MetricStatus[]
  observedGeneration: number | undefined
  readonly #nowMs: number

  constructor({ status }: HorizontalPodAutoscaler, nowMs: number) {
    this.conditions = status?.conditions ?? []
    this.metrics = status?.currentMetrics ?? [] // The previous metrics stay in the status until the target's scale has been read.
    this.observedGeneration = status?.observedGeneration
    this.#nowMs = nowMs
  }

  say(type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited' | 'ScaledToZero', is: boolean, reason: string, message: string): void {
    this.conditions = setCondition(this.conditions, { type, status: is ? 'True' : 'False', reason, message }, this.#nowMs)
  }
}

class AutoscalerController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #past = new Map<string, Past>()
  readonly #selectors = new Map<string, string>() // The pod selector that each autoscaler used last.
  readonly #queue
  readonly #autoscalers
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('horizontal-pod-autoscaler')
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#autoscalers = scope.informer({ resource: resources.horizontalPodAutoscalers })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { namespace: indexers.namespace } })
    const enqueue = ({ metadata }: HorizontalPodAutoscaler): void => this.#queue.add(objectKey(metadata))
    this.#autoscalers.addHandler({
      add: enqueue,
      update: (old, autoscaler) => (semanticEqual(old.spec, autoscaler.spec) ? undefined : enqueue(autoscaler)),
      delete: enqueue
    })
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const autoscaler = this.#autoscalers.store.get(key)
    if (autoscaler === undefined) {
      this.#past.delete(key)
      this.#selectors.delete(key)
      return 'done'
    }
    // A failed sync also waits for the regular period, because retrying sooner would not make metrics available sooner.
    this.#queue.addAfter(key, everyMs, 'cluster')
    const look = new Look(autoscaler, this.#scope.ctx.clusterMs)
    const found = yield* this.#scaleOf(autoscaler)
    if (typeof found === 'string') {
      this.#recorder.event(autoscaler, 'Warning', 'FailedGetScale', found)
      look.say('AbleToScale', false, 'FailedGetScale', `the HPA controller was unable to get the target's current scale: ${found}`)
      yield* this.#store(autoscaler, look, autoscaler.status?.currentReplicas ?? 0, undefined)
      return 'done'
    }
    look.metrics = []
    look.observedGeneration = this.#scope.gates.has('HPAGeneration') ? (autoscaler.metadata.generation ?? 0) : undefined
    look.say('AbleToScale', true, 'SucceededGetScale', "the HPA controller was able to get the target's current scale")
    const current = found.scale.spec?.replicas ?? 0
    if (!this.#past.has(key)) {
      this.#past.set(key, { ...noPast, recommended: [{ replicas: current, atMs: this.#scope.ctx.clusterMs }] })
    }
    const wanted = yield* this.#decide(key, autoscaler, found.scale, look)
    if (wanted === undefined || wanted.replicas === current) {
      yield* this.#store(autoscaler, look, current, wanted?.replicas)
      return 'done'
    }
    const isScaled = yield* this.#rescale(key, autoscaler, found, wanted, look)
    yield* this.#store(autoscaler, look, current, isScaled ? wanted.replicas : undefined, isScaled)
    return 'done'
  }

  /** Returns the desired replica count and the reason for it, or undefined if the count cannot be computed. */
  *#decide(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    scale: Scale,
    look: Look
  ): Flow<{ readonly replicas: number; readonly reason: string } | undefined> {
    const { minReplicas = 1, maxReplicas } = autoscaler.spec
    const current = scale.spec?.replicas ?? 0
    if (current === 0 && !this.#mayWake(autoscaler)) {
      look.say('ScalingActive', false, 'ScalingDisabled', 'scaling is disabled since the replica count of the target is zero')
      return { replicas: 0, reason: '' }
    }
    if (current > maxReplicas) return { replicas: maxReplicas, reason: 'Current number of replicas above Spec.MaxReplicas' }
    if (current > 0 && current < minReplicas) return { replicas: minReplicas, reason: belowMin }
    const asked = yield* this.#ask(key, autoscaler, scale, look)
    if (asked === undefined) return undefined
    const { replicas, able, limited, past } = pace(
      autoscaler,
      current,
      asked.replicas,
      this.#past.get(key) ?? noPast,
      this.#scope.ctx.clusterMs
    )
    this.#past.set(key, past)
    look.say('AbleToScale', true, able.reason, able.message)
    look.say('ScalingLimited', limited.is, limited.reason, limited.message)
    const otherwise = current === 0 ? belowMin : 'All metrics below target'
    return { replicas: Math.max(replicas, minReplicas), reason: asked.replicas > current ? `${asked.name} above target` : otherwise }
  }

  /**
   * Returns whether a target with zero replicas may be scaled up. Since 1.36, this is allowed only if the autoscaler
   * itself scaled it to zero.
   */
  #mayWake({ spec, status }: HorizontalPodAutoscaler): boolean {
    const { gates } = this.#scope
    if (!gates.has('ScaledToZeroCondition')) return spec.minReplicas === 0
    return gates.has('HPAScaleToZero') && isConditionTrue(status?.conditions, 'ScaledToZero')
  }

  #noteZero(look: Look, replicas: number): void {
    const { gates } = this.#scope
    if (!gates.has('ScaledToZeroCondition')) return
    if (!gates.has('HPAScaleToZero')) look.conditions = removeCondition(look.conditions, 'ScaledToZero')
    else if (replicas === 0) look.say('ScaledToZero', true, 'ScaledToZero', 'the HPA controller scaled the workload to zero')
    else look.say('ScaledToZero', false, 'NotScaledToZero', 'the HPA controller did not scale the workload to zero')
  }

  /**
   * Returns the highest replica count that any metric proposes. Metrics that fail are ignored, unless the remaining
   * ones would scale the target down. In that case the result is undefined.
   */
  *#ask(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    scale: Scale,
    look: Look
  ): Flow<{ readonly replicas: number; readonly name: string } | undefined> {
    const { metrics = [] } = autoscaler.spec
    const replicas = scale.spec?.replicas ?? 0
    const target = this.#targetOf(key, autoscaler, scale, look)
    if (target === undefined) return undefined
    let most: { replicas: number; name: string } | undefined
    const faults: { reason: string; message: string; told: string }[] = []
    const statuses: MetricStatus[] = []
    for (const metric of metrics) {
      try {
        const answer = yield* askMetric(this.#scope.client, target, metric)
        statuses.push(answer.status)
        if (most === undefined || answer.replicas > most.replicas) most = answer
      } catch (error) {
        if (!(error instanceof Fault)) throw error
        const reason = failureOf(metric)
        this.#recorder.event(autoscaler, 'Warning', reason, error.message)
        faults.push({ reason, message: error.message, told: failureToldOf(metric, error.message) })
        statuses.push({ type: '' })
      }
    }
    look.metrics = statuses
    const [first] = faults
    if (first !== undefined && (most === undefined || most.replicas < replicas)) {
      look.say('ScalingActive', false, first.reason, `the HPA was unable to compute the replica count: ${first.message}`)
      const message = `invalid metrics (${faults.length} invalid out of ${metrics.length}), first error is: ${first.told}`
      this.#recorder.event(autoscaler, 'Warning', 'FailedComputeMetricsReplicas', message)
      return undefined
    }
    if (most === undefined) return undefined
    look.say('ScalingActive', true, 'ValidMetricFound', `the HPA was able to successfully calculate a replica count from ${most.name}`)
    return most
  }

  #targetOf(key: string, autoscaler: HorizontalPodAutoscaler, scale: Scale, look: Look): Target | undefined {
    const { ctx, gates } = this.#scope
    const { selector = '' } = scale.status ?? {}
    const refuse = (event: string, reason: string, message: string, told = message): undefined => {
      for (const one of [event, 'FailedComputeMetricsReplicas']) this.#recorder.event(autoscaler, 'Warning', one, message)
      look.say('ScalingActive', false, reason, told)
    }
    if (selector === '') {
      return refuse('SelectorRequired', 'InvalidSelector', 'selector is required', "the HPA target's scale is missing a selector")
    }
    this.#selectors.set(key, selector)
    const pods = this.#select(autoscaler, selector)
    const others = [...this.#selectors].filter(
      ([other, text]) => other !== key && sameNamespace(other, key) && this.#select(autoscaler, text).some(pod => pods.includes(pod))
    )
    if (others.length > 0) {
      const keys = [key, ...others.map(([other]) => other)]
      const by = gates.has('AutoscalerMessagesReworded')
        ? `more than one HPA (e.g. [${keys.slice(0, 2).join(' ')}])`
        : `multiple HPAs: [${keys.join(' ')}]`
      const message = `pods by selector ${selector} are controlled by ${by}`
      return refuse('AmbiguousSelector', 'AmbiguousSelector', message)
    }
    const replicas = scale.spec?.replicas ?? 0
    const tolerance = toleranceOf(autoscaler)
    return { autoscaler, selector, pods, replicas, observed: scale.status?.replicas ?? 0, tolerance, nowMs: ctx.clusterMs, gates }
  }

  #select({ metadata }: HorizontalPodAutoscaler, text: string): readonly Pod[] {
    const parsed = parseLabelSelector(text)
    if (!parsed.ok) return []
    return this.#pods.store
      .byIndex('namespace', metadata.namespace ?? '')
      .filter(pod => matchesLabels(parsed.selector, pod.metadata.labels))
  }

  // Reading and updating the scale target ------------------------------------------------------------

  /** Returns the target's resource and its current scale, or an error message. */
  *#scaleOf({ metadata, spec }: HorizontalPodAutoscaler): Flow<Scaled | string> {
    const { apiVersion = 'v1', kind, name }: ScaleTarget = spec.scaleTargetRef
    const resource = yield* this.#scope.kinds.findInGroup(apiVersion, kind)
    if (resource === undefined) return `no matches for kind "${kind}" in group "${apiVersion.split('/').slice(0, -1).join('')}"`
    const at = { namespace: metadata.namespace, name }
    // The cast is safe because only the `scale` subresource is read and written.
    const scaled = resource as Resource<Scale>
    const found = yield* this.#scope.client.get(scaled, at, { subresource: 'scale' })
    return found.ok ? { resource: scaled, scale: found.value } : found.error.message
  }

  *#rescale(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    { resource, scale }: Scaled,
    { replicas, reason }: { readonly replicas: number; readonly reason: string },
    look: Look
  ): Flow<boolean> {
    const { ctx, client } = this.#scope
    const { clusterMs } = ctx
    const write = (to: Scale) => client.update(resource, { ...to, spec: { ...to.spec, replicas } }, { subresource: 'scale' })
    let result = yield* write(scale)
    for (let tries = 1; tries < triesMax && !result.ok && result.error.reason === 'Conflict'; tries++) {
      const latest = yield* client.get(resource, scale.metadata, { subresource: 'scale' })
      if (latest.ok) result = yield* write(latest.value)
    }
    if (!result.ok) {
      const { message } = result.error
      this.#recorder.event(autoscaler, 'Warning', 'FailedRescale', `New size: ${replicas}; reason: ${reason}; error: ${message}`)
      look.say('AbleToScale', false, 'FailedUpdateScale', `the HPA controller was unable to update the target scale: ${message}`)
      return false
    }
    look.say('AbleToScale', true, 'SucceededRescale', `the HPA controller was able to update the target scale to ${replicas}`)
    this.#noteZero(look, replicas)
    this.#recorder.event(autoscaler, 'Normal', 'SuccessfulRescale', `New size: ${replicas}; reason: ${reason}`)
    this.#past.set(key, changed(this.#past.get(key) ?? noPast, replicas - (scale.spec?.replicas ?? 0), clusterMs))
    return true
  }

  *#store(
    autoscaler: HorizontalPodAutoscaler,
    look: Look,
    currentReplicas: number,
    desired: number | undefined,
    isScaled = false
  ): Flow<void> {
    const { lastScaleTime, desiredReplicas = 0 } = autoscaler.status ?? {}
    const scaled = isScaled ? formatTime(this.#scope.ctx.clusterMs) : lastScaleTime
    const status = {
      currentReplicas,
      desiredReplicas: desired ?? desiredReplicas,
      ...(scaled === undefined ? {} : { lastScaleTime: scaled }),
      ...(look.metrics.length === 0 ? {} : { currentMetrics: [...look.metrics] }),
      ...(look.observedGeneration === undefined ? {} : { observedGeneration: look.observedGeneration }),
      conditions: [...look.conditions]
    }
    if (semanticEqual(status, autoscaler.status)) return
    const result = yield* this.#scope.client.updateStatus(resources.horizontalPodAutoscalers, { ...autoscaler, status })
    if (!result.ok && result.error.reason !== 'NotFound') this.#queue.addRateLimited(objectKey(autoscaler.metadata))
  }
}

const sameNamespace = (a: string, b: string): boolean => a.slice(0, a.indexOf('/')) === b.slice(0, b.indexOf('/'))

function toleranceOf({ spec }: HorizontalPodAutoscaler): Tolerance {
  const share = (text: string | undefined): number => (text === undefined ? usualTolerance : milliValue(quantity(text)) / 1000)
  return { up: share(spec.behavior?.scaleUp?.tolerance), down: share(spec.behavior?.scaleDown?.tolerance) }
}
