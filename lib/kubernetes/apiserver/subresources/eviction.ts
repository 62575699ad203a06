// Serves pods/eviction, which deletes a pod if its PodDisruptionBudget allows it. Admission sees only the Eviction, not
// a pod deletion.
//
// As upstream (pkg/registry/core/pod/storage/eviction.go), the budget is decremented in a separate transaction before
// the pod is deleted. Two concurrent evictions are therefore both counted.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Pod, type PodDisruptionBudget, podDisruptionBudgetKind, wipeSystemFields } from '../../kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  type DeleteOptions,
  errors,
  formatTime,
  isConditionTrue,
  matchesLabels,
  StatusError,
  selectorOf,
  setCondition
} from '../../object/index.js'
import { attribute } from '../apply/fields.js'
import type { Call, Reply } from '../request/call.js'
import type { Expected } from '../request/decoding.js'
import { statusReply } from '../request/presentation.js'
import { keyOf } from '../resources/catalogue.js'
import { entriesOf } from '../storage/lookup.js'
import { change, type Decision, preconditionFault, readEntry } from '../verbs/change.js'
import { receive } from '../verbs/create.js'
import { checkedOptions } from '../verbs/delete-options.js'
import { removeAdmitted } from '../verbs/deletion.js'
import type { Registry } from '../verbs/registry.js'

const expected: Expected = {
  apiVersion: 'policy/v1',
  former: 'policy/v1beta1',
  kind: 'Eviction',
  schemaName: 'io.k8s.api.policy.v1.Eviction'
}

interface Eviction extends ApiObject {
  deleteOptions?: DeleteOptions
}

const triesMax = 5
const disruptedMax = 2000 // Upstream's limit on evictions that the disruption controller has not confirmed yet.

export function* evict(registry: Registry, call: Call): Flow<Reply> {
  const admission = yield* receive(registry, call, expected, wipeSystemFields)
  const { metadata, deleteOptions = {} } = admission.object as Eviction
  if (metadata.name !== call.target.name) throw errors.badRequest('name in URL does not match name in Eviction object')
  if (admission.dryRun && deleteOptions.dryRun === undefined) deleteOptions.dryRun = ['All']
  yield* registry.admission.validate(admission)
  const options = checkedOptions(deleteOptions)
  const isPinned = options.preconditions?.resourceVersion !== undefined
  for (let tries = 1; ; tries++) {
    try {
      yield* attempt(registry, call, options, isPinned)
      return statusReply({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 })
    } catch (error) {
      // Retry on a conflict. The pod changed during the check, and may have become ready.
      if (isPinned || tries === triesMax || !(error instanceof StatusError) || error.reason !== 'Conflict') throw error
    }
  }
}

function* attempt(registry: Registry, call: Call, options: DeleteOptions, isPinned: boolean): Flow<void> {
  const isDryRun = (options.dryRun ?? []).length > 0
  const seen = yield* readEntry(registry, call, keyOf(call.resource, call.target.namespace, call.target.name))
  if (seen === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
  const pod = seen.object() as Pod
  const isCharged = isGuarded(pod) && (yield* charge(registry, call, pod, isDryRun))
  // An unready pod is evicted without decrementing the budget, so the delete must fail if the pod has changed since.
  const isSure = isCharged || isPinned || isOver(pod)
  const preconditions = isSure ? options.preconditions : { ...options.preconditions, resourceVersion: String(seen.revision) }
  const pinned: DeleteOptions = preconditions === undefined ? options : { ...options, preconditions }
  const revision = isDryRun ? undefined : yield* tell(registry, call, pinned)
  // Our own status update changed the resource version, so the precondition must use the new one.
  const isMoved = revision !== undefined && pinned.preconditions?.resourceVersion !== undefined
  const last = isMoved ? { ...pinned, preconditions: { ...pinned.preconditions, resourceVersion: String(revision) } } : pinned
  const removed = yield* removeAdmitted(registry, { ...call, target: { ...call.target, subresource: '' } }, last)
  if (removed === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
}

const isOver = ({ metadata, status }: Pod): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed' || metadata.deletionTimestamp !== undefined

const isGuarded = (pod: Pod): boolean => !isOver(pod) && pod.status?.phase !== 'Pending'

/** Adds the DisruptionTarget condition to the pod, and returns the pod's new revision. */
function* tell(registry: Registry, call: Call, { preconditions }: DeleteOptions): Flow<number | undefined> {
  const { clusterMs } = registry.ctx
  // biome-ignore lint/correctness/useYield: a decision may wait; this one need not.
  const changed = yield* change(registry, call, false, function* (found) {
    const pod = found.object as Pod
    const fault = preconditionFault(found, preconditions?.uid, preconditions?.resourceVersion)
    if (fault !== undefined) throw errors.conflict(call.resource.groupResource, call.target.name, fault)
    const reason = { type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI', message: 'Eviction API: evicting' }
    pod.status = { ...pod.status, conditions: [...setCondition(pod.status?.conditions, reason, clusterMs)] }
    return { kind: 'store', object: pod }
  })
  return changed?.entry.revision
}

// Budgets -----------------------------------------------------------------------------------------

/**
 * Decrements the pod's disruption budget, if it has one. Returns false if the budget was skipped because the pod is not
 * ready. Throws if the budget does not allow the eviction.
 */
function* charge(registry: Registry, call: Call, pod: Pod, isDryRun: boolean): Flow<boolean> {
  const { namespace, name } = call.target
  const budgets = entriesOf(registry, podDisruptionBudgetKind, namespace)
    .map(entry => entry.object() as PodDisruptionBudget)
    .filter(({ spec }) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels))
  const [budget] = budgets
  if (budget === undefined) return true
  if (budgets.length > 1) {
    throw errors.unclassified('This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.')
  }
  const { currentHealthy = 0, desiredHealthy = 0 } = budget.status ?? {}
  const isReady = isConditionTrue(pod.status?.conditions, 'Ready')
  const isMissed = budget.spec.unhealthyPodEvictionPolicy !== 'AlwaysAllow' && (currentHealthy < desiredHealthy || desiredHealthy === 0)
  if (!isReady && !isMissed) return false
  const resource = registry.catalogue.of(podDisruptionBudgetKind)
  const target = { ...call.target, group: resource.kind.group, resource: resource.kind.plural, subresource: 'status', name: budget.metadata.name ?? '' } // biome-ignore format: one thought
  const at: Call = { ...call, resource, cacher: registry.cache.cacherOf(resource.stored), target, agent: 'kube-apiserver' }
  yield* change(registry, at, isDryRun, ({ object }) => decideCharge(registry, at, object as PodDisruptionBudget, name))
  return true
}

function* decideCharge(registry: Registry, call: Call, budget: PodDisruptionBudget, podName: string): Flow<Decision> {
  const fault = chargeFault(registry, budget)
  if (fault !== undefined) throw fault
  const object = charged(cloneJson(budget), podName, registry.ctx.clusterMs)
  yield* attribute(registry, call, object, budget)
  return { kind: 'store', object }
}

/** Returns the error for a budget that does not allow an eviction, or undefined if it allows one. */
function chargeFault({ gates }: Registry, { metadata, status }: PodDisruptionBudget): StatusError | undefined {
  const { name = '', generation = 0 } = metadata
  const closed = `The disruption budget ${name} does not allow evicting pods currently`
  const refuse = (why: string, cause = why): StatusError => {
    const error = errors.forbidden({ group: 'policy', resource: 'poddisruptionbudget' }, name, why)
    const details = { ...error.status.details, causes: [{ reason: 'DisruptionBudget', message: `${closed}: ${cause}` }] }
    return gates.has('EvictionForbiddenCauses') ? new StatusError({ ...error.status, details }) : error
  }
  if (status === undefined || (status.observedGeneration ?? 0) < generation) {
    return errors.disruptionBudget(`The disruption budget ${name} is still being processed by the server.`)
  }
  const { disruptionsAllowed, disruptedPods = {}, desiredHealthy, currentHealthy } = status
  if (disruptionsAllowed < 0) return refuse('pdb disruptions allowed is negative')
  if (Object.keys(disruptedPods).length > disruptedMax) {
    return refuse(
      'DisruptedPods map too big - too many evictions not confirmed by PDB controller',
      'too many pending evictions not confirmed by PDB controller'
    )
  }
  if (disruptionsAllowed > 0) return undefined
  const shortage = `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`
  if (!gates.has('EvictionExplainsBudget')) return errors.disruptionBudget(shortage, 0)
  const { reason = '', message } = status.conditions?.find(one => one.type === 'DisruptionAllowed' && one.status === 'False') ?? {}
  if (message && reason === 'SyncFailed') return errors.disruptionBudget(`${closed} because it failed sync: ${message}`, 0)
  return errors.disruptionBudget(currentHealthy <= desiredHealthy ? shortage : message ? `${closed} (${reason}): ${message}` : closed, 0)
}

/** Returns the budget with one fewer allowed disruption, and with the pod recorded as disrupted. */
function charged(budget: PodDisruptionBudget, podName: string, nowMs: number): PodDisruptionBudget {
  const status = budget.status as NonNullable<PodDisruptionBudget['status']>
  const disruptionsAllowed = status.disruptionsAllowed - 1
  const last = { type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', message: '' }
  const conditions = disruptionsAllowed > 0 ? status.conditions : [...setCondition(status.conditions, last, nowMs)]
  return {
    ...budget,
    status: {
      ...status,
      disruptionsAllowed,
      disruptedPods: { ...status.disruptedPods, [podName]: formatTime(nowMs) },
      ...(conditions === undefined ? {} : { conditions })
    }
  }
}
