// The device taint eviction controller deletes pods whose devices have a NoExecute taint, once their claims no longer
// tolerate it. It reports its progress in the status of each DeviceTaintRule.

import type { Flow } from '../../../runtime/actor/index.js'
import { lastChangeOf, nameInSentence, resources } from '../../client/index.js'
import {
  DevicePools,
  evictionTimeMs,
  isReservedFor,
  podClaimsOf,
  resolvePodClaim,
  ruleSelects
} from '../../devices/index.js'
import type { AllocatedDevice, DeviceTaintRule, Pod, ResourceClaim, ResourceSlice } from '../../kinds/index.js'
import { findCondition, formatTime, objectKey, parseTime } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import type { Why } from '../reasons.js'
import { buildEvictionCondition, evictionInProgress } from './taint-rule-condition.js'

export const deviceTaintEvictionController: ControllerDefinition = {
  name: 'device-taint-eviction-controller',
  gate: 'DRADeviceTaints',
  startTriggers: [
    { resource: resources.resourceClaims },
    { resource: resources.deviceTaintRules, gate: 'DRADeviceTaintRules' }
  ],
  start: scope => new DeviceTaintEvictionController(scope)
}

const statusIntervalMs = 10_000 // The minimum time between status updates of one rule. Upstream uses the same interval.
const eventReason = 'DeviceTaintManagerEviction'
const statusPatch = { type: 'strategic', subresource: 'status' } as const
const disruptionCondition = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'DeletionByDeviceTaintManager',
  message: 'Device Taint manager: deleting due to NoExecute taint'
} as const

const allocatedDevicesOf = ({ status }: ResourceClaim): readonly AllocatedDevice[] =>
  status?.allocation?.devices?.results ?? []

/**
 * Returns the time at which the rule evicts a pod that uses these devices, or Infinity if it never does. Pass `taint`
 * to override the rule's own taint.
 */
const ruleEvictionTimeMs = (
  rule: DeviceTaintRule,
  devices: readonly AllocatedDevice[],
  taint = rule.spec.taint
): number =>
  Math.min(
    ...devices
      .filter(allocated => ruleSelects(rule, allocated.driver, allocated.pool, allocated.device))
      .map(allocated => evictionTimeMs(taint, allocated.tolerations))
  )

/** The time at which one taint evicts a pod. Without a rule, the taint comes from the device's driver. */
interface TaintEviction {
  readonly rule?: DeviceTaintRule
  readonly taint: DeviceTaintRule['spec']['taint']
  readonly atMs: number
}

export function explainEviction(evictions: readonly TaintEviction[], nowMs: number): Why {
  const due = evictions.find(({ atMs }) => atMs <= nowMs)
  if (due === undefined) return {}
  const { rule, taint, atMs } = due
  const isDelayed = atMs > evictionTimeMs(taint)
  const toleration = isDelayed ? 'and its toleration had expired' : 'which it did not tolerate'
  if (rule === undefined) return { reason: `its device had a NoExecute taint from its driver, ${toleration}` }
  const reason = `${nameInSentence(rule)} tainted its device with ${taint.key}:NoExecute, ${toleration}`
  return { reason, causes: [lastChangeOf(rule, 'spec')] }
}

class DeviceTaintEvictionController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #pods
  readonly #claims
  readonly #rules
  readonly #pools = new DevicePools()
  /** Maps the key of each pod that is awaiting eviction to the names of the rules that cause the eviction. */
  readonly #pendingEvictions = new Map<string, readonly string[]>()
  /** The number of evicted pods, by rule name. */
  readonly #evictedCounts = new Map<string, number>()
  /** The pods that have been deleted. The cache may not show that yet. */
  readonly #evictedUids = new Set<string>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder(deviceTaintEvictionController.name)
    this.#pods = scope.reconcileEach({
      resource: resources.pods,
      filter: pod => podClaimsOf(pod).length > 0,
      reconcile: pod => this.#reconcile(pod)
    })
    this.#pods.informer.addHandler({
      delete: ({ metadata }) => {
        this.#evictedUids.delete(metadata.uid ?? '')
        this.#setPending(objectKey(metadata), undefined)
      }
    })
    const enqueueConsumers = ({ metadata, status }: ResourceClaim): void => {
      for (const { name } of status?.reservedFor ?? []) this.#pods.requeue(`${metadata.namespace}/${name}`)
    }
    this.#claims = scope.informer({
      resource: resources.resourceClaims,
      indexers: {
        pool: claim => [...new Set(allocatedDevicesOf(claim).map(({ driver, pool }) => `${driver}/${pool}`))]
      }
    })
    this.#claims.addHandler({
      add: enqueueConsumers,
      update: (old, claim) => [old, claim].forEach(enqueueConsumers),
      delete: enqueueConsumers
    })
    const onSliceChange = (change: 'set' | 'delete', slice: ResourceSlice): void => {
      this.#pools[change](slice)
      this.#claims.store.byIndex('pool', `${slice.spec.driver}/${slice.spec.pool?.name}`).forEach(enqueueConsumers)
    }
    const slices = scope.informer({ resource: resources.resourceSlices })
    slices.addHandler({
      add: resourceSlice => onSliceChange('set', resourceSlice),
      update: (_old, resourceSlice) => onSliceChange('set', resourceSlice),
      delete: resourceSlice => onSliceChange('delete', resourceSlice)
    })
    if (!scope.gates.has('DRADeviceTaintRules')) return
    const enqueueAllConsumers = (): void => [...this.#claims.store.values()].forEach(enqueueConsumers)
    this.#rules = scope.reconcileEach({
      resource: resources.deviceTaintRules,
      reconcile: rule => this.#updateRuleStatus(rule)
    })
    this.#rules.informer.addHandler({
      add: enqueueAllConsumers,
      update: enqueueAllConsumers,
      delete: ({ metadata }) => {
        this.#evictedCounts.delete(metadata.name ?? '')
        enqueueAllConsumers()
      }
    })
  }

  /** Returns the devices allocated to the pod. The list is empty if the pod is unscheduled or terminating. */
  #devicesOf(pod: Pod): AllocatedDevice[] {
    if (!pod.spec.nodeName || pod.metadata.deletionTimestamp !== undefined) return []
    return podClaimsOf(pod).flatMap(podClaim => {
      const resolved = resolvePodClaim(pod, podClaim)
      const claim =
        'error' in resolved ? undefined : this.#claims.store.get(`${pod.metadata.namespace}/${resolved.name}`)
      return claim !== undefined && isReservedFor(pod, claim) ? allocatedDevicesOf(claim) : []
    })
  }

  #setPending(pod: string, rules: readonly string[] | undefined): void {
    for (const rule of [...(this.#pendingEvictions.get(pod) ?? []), ...(rules ?? [])])
      this.#rules?.requeue(rule, statusIntervalMs)
    if (rules === undefined) this.#pendingEvictions.delete(pod)
    else this.#pendingEvictions.set(pod, rules)
  }

  *#reconcile(pod: Pod): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const key = objectKey(pod.metadata)
    const devices = this.#devicesOf(pod)
    const rules = [...(this.#rules?.store.values() ?? [])].filter(rule => ruleEvictionTimeMs(rule, devices) < Infinity)
    const driverEvictions = devices.flatMap(({ driver, pool, device: name, tolerations }) => {
      const found = this.#pools.published(`${driver}/${pool}`).find(({ device }) => device.name === name)
      return found?.device.taints?.map(taint => ({ taint, atMs: evictionTimeMs(taint, tolerations) })) ?? []
    })
    const driverEvictionTimes = driverEvictions.map(({ atMs }) => atMs)
    const delayMs =
      Math.min(...driverEvictionTimes, ...rules.map(rule => ruleEvictionTimeMs(rule, devices))) - ctx.clusterMs
    const { uid = '', deletionTimestamp } = pod.metadata
    if (this.#evictedUids.has(uid) && !deletionTimestamp) return 'done'
    if (delayMs === Infinity && this.#pendingEvictions.has(key) && !deletionTimestamp)
      this.#recorder.event(pod, 'Normal', eventReason, 'Cancelling deletion')
    const ruleNames = rules.map(({ metadata }) => metadata.name ?? '')
    this.#setPending(key, delayMs === Infinity ? undefined : ruleNames)
    if (delayMs > 0) {
      if (delayMs < Infinity) this.#pods.requeue(key, delayMs)
      return 'done'
    }
    this.#recorder.event(pod, 'Normal', eventReason, 'Marking for deletion')
    if (findCondition(pod.status?.conditions, disruptionCondition.type)?.reason !== disruptionCondition.reason) {
      const status = { conditions: [{ ...disruptionCondition, lastTransitionTime: formatTime(ctx.clusterMs) }] }
      const marked = yield* client.patch(resources.pods, pod.metadata, { metadata: { uid }, status }, statusPatch)
      if (!marked.ok) return doneOrRetry(marked)
    }
    const ruleEvictions = rules.map(rule => ({ rule, taint: rule.spec.taint, atMs: ruleEvictionTimeMs(rule, devices) }))
    const why = explainEviction([...ruleEvictions, ...driverEvictions], ctx.clusterMs)
    const deleted = yield* this.#scope.because(
      why,
      client.delete(resources.pods, pod.metadata, { preconditions: { uid } })
    )
    if (deleted.ok && this.#pods.store.get(key)?.metadata.uid === uid) this.#evictedUids.add(uid)
    for (const name of deleted.ok ? ruleNames : [])
      if (this.#rules?.store.get(name)) this.#evictedCounts.set(name, (this.#evictedCounts.get(name) ?? 0) + 1)
    return doneOrRetry(deleted)
  }

  *#updateRuleStatus(rule: DeviceTaintRule): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const { name = '', uid, generation } = rule.metadata
    const { taint } = rule.spec
    const old = findCondition(rule.status?.conditions, evictionInProgress)
    const isCurrent = old !== undefined && old.observedGeneration === generation
    if (isCurrent && taint.effect === 'None') return 'done'
    const noExecuteTaint = { ...taint, effect: 'NoExecute' }
    const condition = buildEvictionCondition(taint.effect, {
      published: this.#pools.published().filter(entry => ruleSelects(rule, entry.driver, entry.pool, entry.device.name))
        .length,
      allocated: [...this.#claims.store.values()]
        .flatMap(allocatedDevicesOf)
        .filter(entry => ruleSelects(rule, entry.driver, entry.pool, entry.device)).length,
      pods: [...this.#pods.store.values()].filter(
        pod => ruleEvictionTimeMs(rule, this.#devicesOf(pod), noExecuteTaint) < Infinity
      ),
      evicted: this.#evictedCounts.get(name) ?? 0
    })
    if (isCurrent && old.reason === condition.reason && (old.message ?? '') === condition.message) return 'done'
    const delayMs = isCurrent ? (parseTime(old.lastTransitionTime ?? '') ?? 0) + statusIntervalMs - ctx.clusterMs : 0
    if (delayMs > 0) {
      this.#rules?.requeue(name, delayMs)
      return 'done'
    }
    const status = {
      conditions: [{ ...condition, observedGeneration: generation, lastTransitionTime: formatTime(ctx.clusterMs) }]
    }
    return doneOrRetry(
      yield* client.patch(resources.deviceTaintRules, rule.metadata, { metadata: { uid }, status }, statusPatch)
    )
  }
}
