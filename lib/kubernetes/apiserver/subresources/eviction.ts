// Serves pods/eviction, which deletes a pod if its PodDisruptionBudget allows it. Admission sees only the Eviction, not
// a pod deletion.
//
// As upstream (pkg/registry/core/pod/storage/eviction.go), the budget is decremented in a separate transaction before
// the pod is deleted. Two concurrent evictions are therefore both counted.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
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
import { trackFieldsOnUpdate } from '../apply/field-ownership.js'
import type { ExpectedType } from '../request/decoding.js'
import type { HttpReply, ResourceCall } from '../request/resource-request-and-response.js'
import { statusReply } from '../request/serializer.js'
import { keyOf } from '../resources/catalogue.js'
import { entriesOf } from '../storage/cache-lookup.js'
import { admitSubresourceBody } from '../verbs/create.js'
import { validateDeleteOptions } from '../verbs/delete-options.js'
import { removeAdmitted } from '../verbs/deletion.js'
import {
  type CurrentObject,
  guaranteedUpdate,
  preconditionFailure,
  readEntry,
  type UpdateDecision
} from '../verbs/guaranteed-update.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { awaitLatest } from '../verbs/wait-for-resource-version.js'
import { recordRefusedEviction } from './refused-evictions.js'

const expected: ExpectedType = {
  apiVersion: 'policy/v1',
  legacyApiVersion: 'policy/v1beta1',
  kind: 'Eviction',
  schemaName: 'io.k8s.api.policy.v1.Eviction'
}

interface Eviction extends ApiObject {
  deleteOptions?: DeleteOptions
}

/** Upstream's EvictionsRetry. */
const retry = { triesMax: 20, delayMs: 500, jitter: 0.1 }
const disruptedPodsMax = 2000 // Upstream's limit on evictions that the disruption controller has not confirmed yet.

export function* evict(registry: Registry, call: ResourceCall): Flow<HttpReply> {
  const admission = yield* admitSubresourceBody(registry, call, expected, wipeSystemFields)
  const { metadata, deleteOptions = {} } = admission.object as Eviction
  if (metadata.name !== call.target.name) throw errors.badRequest('name in URL does not match name in Eviction object')
  if (admission.dryRun && deleteOptions.dryRun === undefined) deleteOptions.dryRun = ['All']
  yield* registry.admission.validate(admission)
  const options = validateDeleteOptions(deleteOptions)
  const hasVersionPrecondition = options.preconditions?.resourceVersion !== undefined
  const attempt = () => tryEvict(registry, call, options, hasVersionPrecondition)
  // After a conflict, the pod has changed during the check, and may have become ready.
  yield* hasVersionPrecondition ? attempt() : retryOnConflict(registry, attempt)
  return statusReply({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 })
}

function* retryOnConflict({ ctx }: Registry, attempt: (isRetry: boolean) => Flow<void>): Flow<void> {
  for (let tries = 1; ; tries++) {
    try {
      return yield* attempt(tries > 1)
    } catch (error) {
      if (tries === retry.triesMax || !(error instanceof StatusError) || error.reason !== 'Conflict') throw error
    }
    yield* sleep('monotonic', retry.delayMs * (1 + retry.jitter * ctx.random()))
  }
}

function* tryEvict(
  registry: Registry,
  call: ResourceCall,
  options: DeleteOptions,
  hasVersionPrecondition: boolean
): Flow<void> {
  const isDryRun = (options.dryRun ?? []).length > 0
  const entry = yield* readEntry(registry, call, keyOf(call.resource, call.target.namespace, call.target.name))
  if (entry === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
  const pod = entry.object() as Pod
  const isCharged = isSubjectToBudget(pod) && (yield* chargeBudget(registry, call, pod, isDryRun))
  // An unready pod is evicted without decrementing the budget, so the delete must fail if the pod has changed since.
  const skipsVersionCheck = isCharged || hasVersionPrecondition || isFinishedOrTerminating(pod)
  const preconditions = skipsVersionCheck
    ? options.preconditions
    : { ...options.preconditions, resourceVersion: String(entry.revision) }
  const guardedOptions: DeleteOptions = preconditions === undefined ? options : { ...options, preconditions }
  const revision = isDryRun ? undefined : yield* setDisruptionTarget(registry, call, guardedOptions)
  // Our own status update changed the resource version, so the precondition must use the new one.
  const needsNewVersion = revision !== undefined && guardedOptions.preconditions?.resourceVersion !== undefined
  const finalOptions = needsNewVersion
    ? { ...guardedOptions, preconditions: { ...guardedOptions.preconditions, resourceVersion: String(revision) } }
    : guardedOptions
  const removed = yield* removeAdmitted(
    registry,
    { ...call, target: { ...call.target, subresource: '' }, isEviction: true },
    finalOptions
  )
  if (removed === undefined) throw errors.notFound(call.resource.groupResource, call.target.name)
}

const isFinishedOrTerminating = ({ metadata, status }: Pod): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed' || metadata.deletionTimestamp !== undefined

const isSubjectToBudget = (pod: Pod): boolean => !isFinishedOrTerminating(pod) && pod.status?.phase !== 'Pending'

/** Adds the DisruptionTarget condition to the pod, and returns the pod's new revision. */
function* setDisruptionTarget(
  registry: Registry,
  call: ResourceCall,
  { preconditions }: DeleteOptions
): Flow<number | undefined> {
  const { clusterMs } = registry.ctx
  // biome-ignore lint/correctness/useYield: a decision may wait; this one need not.
  const changed = yield* guaranteedUpdate(registry, call, false, function* (current) {
    const pod = current.object as Pod
    const problem = preconditionFailure(current, preconditions?.uid, preconditions?.resourceVersion)
    if (problem !== undefined) throw errors.conflict(call.resource.groupResource, call.target.name, problem)
    const condition = {
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'EvictionByEvictionAPI',
      message: 'Eviction API: evicting'
    }
    pod.status = { ...pod.status, conditions: [...setCondition(pod.status?.conditions, condition, clusterMs)] }
    return { kind: 'store', object: pod }
  })
  return changed?.entry.revision
}

// Budgets -----------------------------------------------------------------------------------------

/**
 * Decrements the pod's disruption budget, if it has one. Returns false if the budget was skipped because the pod is not
 * ready. Throws if the budget does not allow the eviction.
 */
function* chargeBudget(registry: Registry, call: ResourceCall, pod: Pod, isDryRun: boolean): Flow<boolean> {
  const { namespace, name } = call.target
  const resource = registry.catalogue.of(podDisruptionBudgetKind)
  const cacher = registry.cache.cacherOf(resource.stored)
  yield* awaitLatest(registry, { cacher, deadlineMs: call.deadlineMs })
  const budgets = entriesOf(registry, podDisruptionBudgetKind, namespace)
    .map(entry => entry.object() as PodDisruptionBudget)
    .filter(({ spec }) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels))
  const [budget] = budgets
  if (budget === undefined) return true
  if (budgets.length > 1) {
    if (!isDryRun) recordRefusedEviction(registry.ctx, pod, budgets)
    throw errors.unclassified(
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.'
    )
  }
  const { currentHealthy = 0, desiredHealthy = 0 } = budget.status ?? {}
  const isReady = isConditionTrue(pod.status?.conditions, 'Ready')
  const protectsUnreadyPods =
    budget.spec.unhealthyPodEvictionPolicy !== 'AlwaysAllow' &&
    (currentHealthy < desiredHealthy || desiredHealthy === 0)
  if (!isReady && !protectsUnreadyPods) return false
  // biome-ignore format: one thought
  const target = { ...call.target, group: resource.kind.group, resource: resource.kind.plural, subresource: 'status', name: budget.metadata.name ?? '' }
  const budgetCall: ResourceCall = {
    ...call,
    resource,
    cacher,
    target,
    agent: 'kube-apiserver'
  }
  const key = keyOf(resource, namespace, target.name)
  yield* retryOnConflict(registry, function* (isRetry) {
    const seen = isRetry ? yield* readEntry(registry, budgetCall, key) : cacher.get(key)
    function* decide({ object, revision }: CurrentObject): Flow<UpdateDecision> {
      const current = object as PodDisruptionBudget
      if (revision !== seen?.revision) throw errors.conflict(resource.groupResource, target.name)
      const problem = checkBudget(registry, current)
      if (problem === undefined) return yield* decideCharge(registry, budgetCall, current, name)
      const metadata = { ...current.metadata, resourceVersion: String(revision) }
      if (!isDryRun) recordRefusedEviction(registry.ctx, pod, [{ ...current, metadata }])
      throw problem
    }
    yield* guaranteedUpdate(registry, budgetCall, isDryRun, decide, seen)
  })
  return true
}

function* decideCharge(
  registry: Registry,
  call: ResourceCall,
  budget: PodDisruptionBudget,
  podName: string
): Flow<UpdateDecision> {
  const object = decrementBudget(cloneJson(budget), podName, registry.ctx.clusterMs)
  yield* trackFieldsOnUpdate(registry, call, object, budget)
  return { kind: 'store', object }
}

/** Returns the error for a budget that does not allow an eviction, or undefined if it allows one. */
function checkBudget({ gates }: Registry, { metadata, status }: PodDisruptionBudget): StatusError | undefined {
  const { name = '', generation = 0 } = metadata
  const notAllowedMessage = `The disruption budget ${name} does not allow evicting pods currently`
  const forbidden = (text: string, cause = text): StatusError => {
    const error = errors.forbidden({ group: 'policy', resource: 'poddisruptionbudget' }, name, text)
    const details = {
      ...error.status.details,
      causes: [{ reason: 'DisruptionBudget', message: `${notAllowedMessage}: ${cause}` }]
    }
    return gates.has('EvictionForbiddenCauses') ? new StatusError({ ...error.status, details }) : error
  }
  if (status === undefined || (status.observedGeneration ?? 0) < generation) {
    return errors.disruptionBudget(`The disruption budget ${name} is still being processed by the server.`)
  }
  const { disruptionsAllowed, disruptedPods = {}, desiredHealthy, currentHealthy } = status
  if (disruptionsAllowed < 0) return forbidden('pdb disruptions allowed is negative')
  if (Object.keys(disruptedPods).length > disruptedPodsMax) {
    return forbidden(
      'DisruptedPods map too big - too many evictions not confirmed by PDB controller',
      'too many pending evictions not confirmed by PDB controller'
    )
  }
  if (disruptionsAllowed > 0) return undefined
  const shortage = `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`
  if (!gates.has('EvictionExplainsBudget')) return errors.disruptionBudget(shortage, 0)
  const { reason = '', message } =
    status.conditions?.find(condition => condition.type === 'DisruptionAllowed' && condition.status === 'False') ?? {}
  if (message && reason === 'SyncFailed')
    return errors.disruptionBudget(`${notAllowedMessage} because it failed sync: ${message}`, 0)
  return errors.disruptionBudget(
    currentHealthy <= desiredHealthy
      ? shortage
      : message
        ? `${notAllowedMessage} (${reason}): ${message}`
        : notAllowedMessage,
    0
  )
}

/** Returns the budget with one fewer allowed disruption, and with the pod recorded as disrupted. */
function decrementBudget(budget: PodDisruptionBudget, podName: string, nowMs: number): PodDisruptionBudget {
  const status = budget.status as NonNullable<PodDisruptionBudget['status']>
  const disruptionsAllowed = status.disruptionsAllowed - 1
  const exhaustedCondition = { type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', message: '' }
  const conditions =
    disruptionsAllowed > 0 ? status.conditions : [...setCondition(status.conditions, exhaustedCondition, nowMs)]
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
