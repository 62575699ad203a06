// The device taint eviction controller deletes pods whose devices have a NoExecute taint, once their claims no longer
// tolerate it. It reports its progress in the status of each DeviceTaintRule.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import { claimOf, DevicePools, evictionMs, isReservedFor, podClaimsOf, ruleSelects } from '../../devices/index.js'
import type { AllocatedDevice, DeviceTaintRule, Pod, ResourceClaim, ResourceSlice } from '../../kinds/index.js'
import { findCondition, formatTime, objectKey, parseTime } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { evictionInProgress, ruleCondition } from './rule-condition.js'

export const deviceTaintEvictionController: ControllerDefinition = {
  name: 'device-taint-eviction-controller',
  gate: 'DRADeviceTaints',
  interests: [{ resource: resources.resourceClaims }, { resource: resources.deviceTaintRules, gate: 'DRADeviceTaintRules' }],
  needs: [],
  start: scope => new TaintEviction(scope)
}

const statusEveryMs = 10_000 // The minimum time between status updates of one rule. Upstream uses the same interval.
const eventReason = 'DeviceTaintManagerEviction'
const statusPatch = { type: 'strategic', subresource: 'status' } as const
const disruption = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'DeletionByDeviceTaintManager',
  message: 'Device Taint manager: deleting due to NoExecute taint'
} as const

const resultsOf = ({ status }: ResourceClaim): readonly AllocatedDevice[] => status?.allocation?.devices?.results ?? []

/**
 * Returns the time at which the rule evicts a pod that uses these devices, or Infinity if it never does. Pass `taint`
 * to override the rule's own taint.
 */
const dueByRule = (rule: DeviceTaintRule, devices: readonly AllocatedDevice[], taint = rule.spec.taint): number =>
  Math.min(...devices.filter(one => ruleSelects(rule, one.driver, one.pool, one.device)).map(one => evictionMs(taint, one.tolerations)))

class TaintEviction {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #pods
  readonly #claims
  readonly #rules
  readonly #pools = new DevicePools()
  /** Maps the key of each pod that is awaiting eviction to the names of the rules that cause the eviction. */
  readonly #pending = new Map<string, readonly string[]>()
  /** The number of evicted pods, by rule name. */
  readonly #evicted = new Map<string, number>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder(deviceTaintEvictionController.name)
    this.#pods = scope.keep({ resource: resources.pods, wants: pod => podClaimsOf(pod).length > 0, reconcile: pod => this.#reconcile(pod) })
    this.#pods.informer.addHandler({ delete: ({ metadata }) => this.#setPending(objectKey(metadata), undefined) })
    const look = ({ metadata, status }: ResourceClaim): void => {
      for (const { name } of status?.reservedFor ?? []) this.#pods.again(`${metadata.namespace}/${name}`)
    }
    this.#claims = scope.informer({
      resource: resources.resourceClaims,
      indexers: { pool: claim => [...new Set(resultsOf(claim).map(({ driver, pool }) => `${driver}/${pool}`))] }
    })
    this.#claims.addHandler({ add: look, update: (old, claim) => [old, claim].forEach(look), delete: look })
    const note = (change: 'set' | 'delete', slice: ResourceSlice): void => {
      this.#pools[change](slice)
      this.#claims.store.byIndex('pool', `${slice.spec.driver}/${slice.spec.pool?.name}`).forEach(look)
    }
    const slices = scope.informer({ resource: resources.resourceSlices })
    slices.addHandler({ add: one => note('set', one), update: (_old, one) => note('set', one), delete: one => note('delete', one) })
    if (!scope.gates.has('DRADeviceTaintRules')) return
    const lookAtAll = (): void => [...this.#claims.store.values()].forEach(look)
    this.#rules = scope.keep({ resource: resources.deviceTaintRules, reconcile: rule => this.#report(rule) })
    this.#rules.informer.addHandler({
      add: lookAtAll,
      update: lookAtAll,
      delete: ({ metadata }) => {
        this.#evicted.delete(metadata.name ?? '')
        lookAtAll()
      }
    })
  }

  /** Returns the devices allocated to the pod. The list is empty if the pod is unscheduled or terminating. */
  #devicesOf(pod: Pod): AllocatedDevice[] {
    if (!pod.spec.nodeName || pod.metadata.deletionTimestamp !== undefined) return []
    return podClaimsOf(pod).flatMap(wanted => {
      const named = claimOf(pod, wanted)
      const claim = 'fault' in named ? undefined : this.#claims.store.get(`${pod.metadata.namespace}/${named.name}`)
      return claim !== undefined && isReservedFor(pod, claim) ? resultsOf(claim) : []
    })
  }

  #setPending(pod: string, rules: readonly string[] | undefined): void {
    for (const rule of [...(this.#pending.get(pod) ?? []), ...(rules ?? [])]) this.#rules?.again(rule, statusEveryMs)
    if (rules === undefined) this.#pending.delete(pod)
    else this.#pending.set(pod, rules)
  }

  *#reconcile(pod: Pod): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const key = objectKey(pod.metadata)
    const devices = this.#devicesOf(pod)
    const rules = [...(this.#rules?.store.values() ?? [])].filter(rule => dueByRule(rule, devices) < Infinity)
    const byDrivers = devices.flatMap(({ driver, pool, device: name, tolerations }) => {
      const found = this.#pools.published(`${driver}/${pool}`).find(({ device }) => device.name === name)
      return found?.device.taints?.map(taint => evictionMs(taint, tolerations)) ?? []
    })
    const inMs = Math.min(...byDrivers, ...rules.map(rule => dueByRule(rule, devices))) - ctx.clusterMs
    const { uid = '', deletionTimestamp } = pod.metadata
    if (inMs === Infinity && this.#pending.has(key) && !deletionTimestamp)
      this.#recorder.event(pod, 'Normal', eventReason, 'Cancelling deletion')
    const names = rules.map(({ metadata }) => metadata.name ?? '')
    this.#setPending(key, inMs === Infinity ? undefined : names)
    if (inMs > 0) {
      if (inMs < Infinity) this.#pods.again(key, inMs)
      return 'done'
    }
    this.#recorder.event(pod, 'Normal', eventReason, 'Marking for deletion')
    if (findCondition(pod.status?.conditions, disruption.type)?.reason !== disruption.reason) {
      const status = { conditions: [{ ...disruption, lastTransitionTime: formatTime(ctx.clusterMs) }] }
      const marked = yield* client.patch(resources.pods, pod.metadata, { metadata: { uid }, status }, statusPatch)
      if (!marked.ok) return doneIf(marked)
    }
    const deleted = yield* client.delete(resources.pods, pod.metadata, { preconditions: { uid } })
    for (const name of deleted.ok ? names : [])
      if (this.#rules?.store.get(name)) this.#evicted.set(name, (this.#evicted.get(name) ?? 0) + 1)
    return doneIf(deleted)
  }

  *#report(rule: DeviceTaintRule): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const { name = '', uid, generation } = rule.metadata
    const { taint } = rule.spec
    const old = findCondition(rule.status?.conditions, evictionInProgress)
    const isCurrent = old !== undefined && old.observedGeneration === generation
    if (isCurrent && taint.effect === 'None') return 'done'
    const evicting = { ...taint, effect: 'NoExecute' }
    const condition = ruleCondition(taint.effect, {
      published: this.#pools.published().filter(one => ruleSelects(rule, one.driver, one.pool, one.device.name)).length,
      allocated: [...this.#claims.store.values()].flatMap(resultsOf).filter(one => ruleSelects(rule, one.driver, one.pool, one.device))
        .length,
      pods: [...this.#pods.store.values()].filter(pod => dueByRule(rule, this.#devicesOf(pod), evicting) < Infinity),
      evicted: this.#evicted.get(name) ?? 0
    })
    if (isCurrent && old.reason === condition.reason && (old.message ?? '') === condition.message) return 'done'
    const inMs = isCurrent ? (parseTime(old.lastTransitionTime ?? '') ?? 0) + statusEveryMs - ctx.clusterMs : 0
    if (inMs > 0) {
      this.#rules?.again(name, inMs)
      return 'done'
    }
    const status = { conditions: [{ ...condition, observedGeneration: generation, lastTransitionTime: formatTime(ctx.clusterMs) }] }
    return doneIf(yield* client.patch(resources.deviceTaintRules, rule.metadata, { metadata: { uid }, status }, statusPatch))
  }
}
