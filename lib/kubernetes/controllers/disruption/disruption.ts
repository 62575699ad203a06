// The disruption controller keeps the status of PodDisruptionBudgets up to date. The API server uses that status to
// allow or deny requests to `pods/eviction`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, groupResource, indexers, type Resource, resources } from '../../client/index.js'
import type { Pod, PodDisruptionBudget, Scale } from '../../kinds/index.js'
import {
  type ApiObject,
  controllerOf,
  formatSelectorAsGo,
  matchesLabels,
  type OwnerReference,
  objectKey,
  selectorOf,
  semanticEqual,
  setCondition
} from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { calculateExpectedPodCounts, disruptionTargetStaleAtMs, evaluateBudget, needsScale } from './budget-plan.js'

export const disruptionController: ControllerDefinition = {
  name: 'disruption-controller',
  startTriggers: [{ resource: resources.podDisruptionBudgets }],
  start: scope => new DisruptionController(scope)
}

interface WorkloadScale {
  readonly uid: string
  readonly replicas: number
}

/** Thrown when the desired size of a workload cannot be determined. */
class UnknownScaleError extends Error {}

class DisruptionController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #queue
  readonly #staleConditionQueue
  readonly #budgets
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('controllermanager')
    this.#queue = scope.loop({
      workers: 1,
      objectOf: key => this.#budgets.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#staleConditionQueue = scope.loop({ workers: 1, reconcile: key => this.#resetStaleCondition(key) })
    this.#budgets = scope.informer({
      resource: resources.podDisruptionBudgets,
      indexers: { namespace: indexers.namespace }
    })
    this.#pods = scope.informer({ resource: resources.pods, indexers: { namespace: indexers.namespace } })
    const enqueue = (budget: PodDisruptionBudget): void => this.#queue.add(objectKey(budget.metadata))
    this.#budgets.addHandler({ add: enqueue, update: (_, budget) => enqueue(budget) })
    const podChanged = (pod: Pod): void => {
      const [first, ...others] = this.#budgetsOf(pod)
      for (const budget of first === undefined ? [] : [first, ...others]) enqueue(budget)
      if (others.length > 0) {
        const message = `Pod "${pod.metadata.namespace}"/"${pod.metadata.name}" matches multiple PodDisruptionBudgets.  Chose "${first?.metadata.name}" arbitrarily.`
        this.#recorder.event(pod, 'Warning', 'MultiplePodDisruptionBudgets', message)
      }
      if (disruptionTargetStaleAtMs(pod) !== undefined) this.#staleConditionQueue.add(objectKey(pod.metadata))
    }
    this.#pods.addHandler({
      add: podChanged,
      update: (old, pod) => {
        // Budgets that matched the old labels must stop counting the pod.
        if (!semanticEqual(old.metadata.labels, pod.metadata.labels)) this.#budgetsOf(old).forEach(enqueue)
        podChanged(pod)
      },
      delete: podChanged
    })
  }

  #budgetsOf(pod: Pod): readonly PodDisruptionBudget[] {
    return this.#budgets.store.byIndex('namespace', pod.metadata.namespace ?? '').filter(budget => selects(budget, pod))
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const budget = this.#budgets.store.get(key)
    if (budget === undefined) return 'done'
    const pods = this.#pods.store
      .byIndex('namespace', budget.metadata.namespace ?? '')
      .filter(pod => selects(budget, pod))
    if (pods.length === 0) this.#recorder.event(budget, 'Normal', 'NoPods', 'No matching pods found')
    let scale = 0
    try {
      if (needsScale(budget)) scale = yield* this.#getExpectedScale(budget, pods)
    } catch (error) {
      if (!(error instanceof UnknownScaleError)) throw error
      const message = `Failed to calculate the number of expected pods: ${error.message}`
      this.#recorder.event(budget, 'Warning', 'CalculateExpectedPodCountFailed', message)
      return (yield* this.#disallowDisruptions(budget, error.message)) ? 'done' : 'retry'
    }
    const { clusterMs } = this.#scope.ctx
    const { status, undeletedPods, recheckMs } = evaluateBudget(
      budget,
      pods,
      calculateExpectedPodCounts(budget, pods.length, scale),
      clusterMs
    )
    for (const pod of undeletedPods) {
      const message = `Pod was expected by PDB ${key} to be deleted but it wasn't`
      this.#recorder.event(pod, 'Warning', 'NotDeleted', message)
    }
    if (recheckMs !== undefined) this.#queue.addAfter(key, recheckMs - clusterMs + 1, 'cluster')
    return (yield* this.#updateStatus(budget, status)) ? 'done' : 'retry'
  }

  /** Sets `disruptionsAllowed` to zero. This is the safe choice when the expected pod count is unknown. */
  #disallowDisruptions(budget: PodDisruptionBudget, message: string): Flow<boolean> {
    const status = budget.status ?? { currentHealthy: 0, desiredHealthy: 0, expectedPods: 0, disruptionsAllowed: 0 }
    const failed = {
      type: 'DisruptionAllowed',
      status: 'False',
      reason: 'SyncFailed',
      message,
      ...observedGenerationField(budget.status?.observedGeneration)
    }
    const conditions = [...setCondition(status.conditions, failed, this.#scope.ctx.clusterMs)]
    return this.#updateStatus(budget, { ...status, disruptionsAllowed: 0, conditions })
  }

  *#updateStatus(budget: PodDisruptionBudget, status: NonNullable<PodDisruptionBudget['status']>): Flow<boolean> {
    if (semanticEqual(status, budget.status)) return true
    const result = yield* this.#scope.client.updateStatus(resources.podDisruptionBudgets, { ...budget, status })
    return result.ok || result.error.reason === 'NotFound'
  }

  // Expected pod count -------------------------------------------------------------------------------

  *#getExpectedScale(budget: PodDisruptionBudget, pods: readonly Pod[]): Flow<number> {
    const controllers = new Map<string, { readonly reference: OwnerReference; readonly pod: string }>()
    let unmanaged = 0
    for (const pod of pods) {
      const controller = controllerOf(pod)
      if (controller === undefined) unmanaged++
      else controllers.set(controller.uid, { reference: controller, pod: pod.metadata.name ?? '' })
    }
    if (unmanaged > 0) {
      const message = `Pods selected by this PodDisruptionBudget (selector: ${formatSelectorAsGo(budget.spec.selector)}) were found to be unmanaged. As a result, the status of the PDB cannot be calculated correctly, which may result in undefined behavior. To account for these pods please set ".spec.minAvailable" field of the PDB to an integer value.`
      this.#recorder.event(budget, 'Warning', 'UnmanagedPods', message)
    }
    const sizes = new Map<string, number>()
    for (const { reference, pod } of controllers.values()) {
      const size = yield* this.#getWorkloadScale(reference, budget.metadata.namespace ?? '')
      if (size === undefined) throw new UnknownScaleError(`found no controllers for pod "${pod}"`)
      sizes.set(size.uid, size.replicas)
    }
    return sizes.values().reduce((sum, replicas) => sum + replicas, 0)
  }

  /**
   * Returns the desired size of a pod's owner, or undefined if the owner is gone. For a ReplicaSet that a Deployment
   * controls, it returns the Deployment's size, because a rollout spreads the pods over several ReplicaSets.
   */
  *#getWorkloadScale(reference: OwnerReference, namespace: string): Flow<WorkloadScale | undefined> {
    if (reference.kind === 'ReplicaSet') {
      const found = yield* this.#scope.client.get(resources.replicaSets, { namespace, name: reference.name })
      const parent = found.ok && found.value.metadata.uid === reference.uid ? controllerOf(found.value) : undefined
      const size = parent?.kind === 'Deployment' ? yield* this.#readScale(parent, namespace) : undefined
      if (size !== undefined) return size
    }
    return yield* this.#readScale(reference, namespace)
  }

  *#readScale({ apiVersion, kind, name, uid }: OwnerReference, namespace: string): Flow<WorkloadScale | undefined> {
    const resource = yield* this.#scope.kinds.find(apiVersion, kind)
    if (resource === undefined) throw new UnknownScaleError(`no matches for kind "${kind}" in version "${apiVersion}"`)
    const ownerRef = { namespace, name }
    const found = yield* this.#scope.client.get(resource as Resource<ApiObject>, ownerRef, { subresource: 'scale' })
    if (found.ok)
      return found.value.metadata.uid === uid
        ? { uid, replicas: (found.value as unknown as Scale).spec?.replicas ?? 0 }
        : undefined
    if (found.error.reason !== 'NotFound') throw new UnknownScaleError(found.error.message)
    // A NotFound error with a name means that the object is gone. Without a name, it means that the kind has no scale
    // subresource.
    if (found.error.status.details?.name !== undefined) return undefined
    throw new UnknownScaleError(`${groupResource(resource)} does not implement the scale subresource`)
  }

  // Stale DisruptionTarget conditions ----------------------------------------------------------------

  *#resetStaleCondition(key: string): Flow<ReconcileResult> {
    const pod = this.#pods.store.get(key)
    const atMs = pod === undefined ? undefined : disruptionTargetStaleAtMs(pod)
    if (pod === undefined || atMs === undefined) return 'done'
    const { ctx, client } = this.#scope
    if (atMs > ctx.clusterMs) {
      this.#staleConditionQueue.addAfter(key, atMs - ctx.clusterMs, 'cluster')
      return 'done'
    }
    const conditions = [
      ...setCondition(
        pod.status?.conditions,
        { type: 'DisruptionTarget', status: 'False', ...observedGenerationField(pod.metadata.generation) },
        ctx.clusterMs
      )
    ]
    return doneOrRetry(yield* client.updateStatus(resources.pods, { ...pod, status: { ...pod.status, conditions } }))
  }
}

const observedGenerationField = (observedGeneration = 0): { observedGeneration?: number } =>
  observedGeneration === 0 ? {} : { observedGeneration }

const selects = ({ spec }: PodDisruptionBudget, pod: Pod): boolean =>
  matchesLabels(selectorOf(spec.selector), pod.metadata.labels)
