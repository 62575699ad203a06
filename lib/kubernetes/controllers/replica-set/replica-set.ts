// The ReplicaSet controller maintains the desired number of pods for each ReplicaSet. The same code handles
// ReplicationControllers by converting each to the equivalent ReplicaSet, like the adapter in upstream's
// pkg/controller/replication.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, lastChangeOf, type Resource, resources } from '../../client/index.js'
import type { Pod, ReplicaSet, ReplicationController } from '../../kinds/index.js'
import {
  type ApiObject,
  controllerOf,
  formatTime,
  isBeingDeleted,
  objectKey,
  semanticEqual
} from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { applyAdoptionPlan, planAdoption } from '../pods/adoption.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { PodControl, type PodControlFailure, podFromTemplate } from '../pods/pod-control.js'
import { PodExpectations } from '../pods/pod-expectations.js'
import { isPodActive } from '../pods/pod-status-predicates.js'
import { type Vacancies, VacancyTracker } from '../pods/pod-vacancies.js'
import { writeStatus } from '../pods/write-status.js'
import { PodCounter, type PodCounts } from './pod-counter.js'
import { podsToCreate, podsToRemove, replicaSetStatus, selectsPod } from './replica-set-plan.js'
import { describeSize, explainSurplus, holdOfReplicaSet, lastSyncedSize } from './replica-set-reasons.js'

export const replicaSetController: ControllerDefinition = {
  name: 'replicaset-controller',
  startTriggers: [{ resource: resources.replicaSets }],
  start: scope =>
    new ReplicasController(scope, {
      component: 'replicaset-controller',
      workers: scope.options.concurrentReplicasetSyncs,
      resource: resources.replicaSets,
      toReplicaSet: replicaSet => replicaSet
    })
}

export const replicationController: ControllerDefinition = {
  name: 'replication-controller',
  queueName: 'replicationmanager',
  startTriggers: [{ resource: resources.replicationControllers }],
  start: scope =>
    new ReplicasController(scope, {
      component: 'replication-controller',
      workers: scope.options.concurrentRcSyncs,
      resource: resources.replicationControllers,
      toReplicaSet: asReplicaSet
    })
}

interface KindAdapter<T extends ApiObject> {
  readonly component: string
  readonly workers: number
  readonly resource: Resource<T>
  readonly toReplicaSet: (object: T) => ReplicaSet
}

class ReplicasController<T extends ApiObject> {
  readonly #scope: ControllerScope
  readonly #adapter: KindAdapter<T>
  readonly #expectations
  readonly #podControl
  readonly #owners
  readonly #pods
  readonly #queue
  readonly #vacancies
  readonly #podCounters = new Map<string, PodCounter>() // Holds one counter for each owner that has been synced.

  constructor(scope: ControllerScope, adapter: KindAdapter<T>) {
    this.#scope = scope
    this.#adapter = adapter
    const { component, resource, toReplicaSet } = adapter
    const gate = resource.kind === 'ReplicaSet' ? 'StaleControllerConsistencyReplicaSet' : undefined
    this.#expectations = new PodExpectations(scope, gate, key => this.#queue.add(key))
    this.#podControl = new PodControl(scope, scope.recorder(component), this.#expectations)
    this.#queue = scope.loop({
      workers: adapter.workers,
      objectOf: key => this.#owners.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#owners = scope.informer<T>({
      resource,
      indexers: { namespace: indexers.namespace, controller: indexers.controller }
    })
    this.#pods = new OwnedPods<T>(scope, {
      kind: resource.kind,
      owners: this.#owners,
      selects: (owner, pod) => selectsPod(toReplicaSet(owner), pod),
      queue: this.#queue
    })
    this.#vacancies = new VacancyTracker(this.#owners, this.#pods.informer)
    scope.endHoldsOnDeletion(this.#owners)
    const enqueue = ({ metadata }: T): void => this.#queue.add(objectKey(metadata))
    const dropCounter = ({ metadata }: T): void =>
      void this.#podCounters.delete(counterKey(metadata.namespace, metadata.uid))
    this.#owners.addHandler({ add: enqueue, update: (_, owner) => enqueue(owner), delete: dropCounter })
    const counterOf = (pod: Pod) => this.#podCounters.get(counterKey(pod.metadata.namespace, controllerOf(pod)?.uid))
    this.#pods.informer.addHandler({
      add: pod => counterOf(pod)?.set(pod),
      update: (old, pod) => {
        if (controllerOf(old)?.uid !== controllerOf(pod)?.uid) counterOf(old)?.delete(old)
        counterOf(pod)?.set(pod)
      },
      delete: pod => counterOf(pod)?.delete(pod)
    })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const owner = this.#owners.store.get(key)
    if (owner === undefined) return 'done'
    if (this.#expectations.isCacheStale(owner)) return 'retry'
    const managesPods = this.#expectations.areMet(owner)
    const replicaSet = this.#adapter.toReplicaSet(owner)
    const counter = this.#getPodCounter(replicaSet)
    if (
      (managesPods && counter.size > (replicaSet.spec.replicas ?? 1)) ||
      counter.hasPodsToAdoptOrRelease(this.#pods.orphansInNamespaceOf(replicaSet))
    )
      return yield* this.#fullSync(replicaSet, managesPods)
    // As in upstream, pods created by this sync are counted by the next one.
    const counts = counter.counts(this.#scope.ctx.clusterMs)
    const failure = managesPods ? yield* this.#createPods(replicaSet, counts.replicas) : undefined
    return yield* this.#finishSync(replicaSet, counts, failure)
  }

  /** Iterates over all pods. This slow path is needed only when pods must be adopted, released or deleted. */
  *#fullSync(replicaSet: ReplicaSet, managesPods: boolean): Flow<ReconcileResult> {
    const plan = planAdoption(replicaSet, this.#pods.claimable(replicaSet).filter(isPodActive))
    const owned = yield* applyAdoptionPlan(this.#scope, replicaSet, this.#adapter.resource, resources.pods, plan)
    if (owned === undefined) return 'retry'
    // The informer has not seen the release of these pods yet.
    for (const pod of plan.release) this.#vacanciesOf(replicaSet).add(lastChangeOf(pod, 'labels'))
    const adopted = owned.slice(plan.keep.length)
    const failure = managesPods
      ? ((yield* this.#createPods(replicaSet, owned.length)) ?? (yield* this.#deletePods(replicaSet, owned, adopted)))
      : undefined
    // Count the latest cached version of each pod. A pod that was just deleted stops counting once the informer shows
    // the deletion.
    const pods = owned.map(pod => this.#pods.informer.store.get(objectKey(pod.metadata)) ?? pod)
    return yield* this.#finishSync(
      replicaSet,
      new PodCounter(replicaSet, pods).counts(this.#scope.ctx.clusterMs),
      failure
    )
  }

  #getPodCounter(replicaSet: ReplicaSet): PodCounter {
    const { namespace, uid, generation } = replicaSet.metadata
    const cached = this.#podCounters.get(counterKey(namespace, uid))
    if (cached !== undefined && cached.generation === generation) return cached
    const counter = new PodCounter(
      replicaSet,
      this.#pods.controlledBy(replicaSet).filter(({ metadata }) => metadata.namespace === namespace)
    )
    this.#podCounters.set(counterKey(namespace, uid), counter)
    return counter
  }

  #vacanciesOf(replicaSet: ReplicaSet): Vacancies {
    return this.#vacancies.of(replicaSet, lastSyncedSize(replicaSet))
  }

  *#createPods(replicaSet: ReplicaSet, active: number): Flow<PodControlFailure | undefined> {
    const vacancies = this.#vacanciesOf(replicaSet)
    vacancies.update(replicaSet.spec.replicas ?? 1, active, lastChangeOf(replicaSet, 'replicas'))
    const count = podsToCreate(replicaSet, active)
    if (count === 0 || isBeingDeleted(replicaSet)) return undefined
    const buildPod = () => podFromTemplate(replicaSet, replicaSet.spec.template)
    const explain = vacancies.explainNext(count, describeSize(replicaSet, active))
    return (yield* this.#podControl.create(replicaSet, count, buildPod, explain)).failure
  }

  *#deletePods(
    replicaSet: ReplicaSet,
    active: readonly Pod[],
    adopted: readonly Pod[]
  ): Flow<PodControlFailure | undefined> {
    if (isBeingDeleted(replicaSet)) return undefined
    const surplus = podsToRemove(replicaSet, active, this.#relatedPods(replicaSet), this.#scope.ctx.clusterMs)
    if (surplus.length === 0) return undefined
    const why = explainSurplus(replicaSet, active.length, this.#vacanciesOf(replicaSet).isScaledDown, adopted)
    return (yield* this.#podControl.remove(replicaSet, surplus, () => why)).failure
  }

  *#finishSync(
    replicaSet: ReplicaSet,
    counts: PodCounts,
    failure: PodControlFailure | undefined
  ): Flow<ReconcileResult> {
    const counter = this.#podCounters.get(counterKey(replicaSet.metadata.namespace, replicaSet.metadata.uid))
    // Without a counter, the ReplicaSet was deleted during this sync.
    if (counter !== undefined)
      this.#scope.holds.set(replicaSet, holdOfReplicaSet(replicaSet, counts, failure, counter.findUnreadyPod()))
    return (yield* this.#updateStatus(replicaSet, counts, failure)) && failure === undefined ? 'done' : 'retry'
  }

  /**
   * Writes the status onto the latest cached version of the owner. Its `observedGeneration` is the generation that this
   * sync acted on.
   */
  *#updateStatus(replicaSet: ReplicaSet, counts: PodCounts, failure: PodControlFailure | undefined): Flow<boolean> {
    const { ctx } = this.#scope
    const key = objectKey(replicaSet.metadata)
    const owner = this.#owners.store.get(key)
    if (owner === undefined || owner.metadata.uid !== replicaSet.metadata.uid) return true
    const { status: oldStatus } = this.#adapter.toReplicaSet(owner)
    const nowMs = ctx.clusterMs
    if (counts.nextAvailableMs !== undefined) this.#queue.addAwaited(key, Math.max(0, counts.nextAvailableMs - nowMs))
    const status = replicaSetStatus(
      { ...replicaSet, ...(oldStatus && { status: oldStatus }) },
      counts,
      failure,
      formatTime(nowMs)
    )
    if (
      this.#adapter.resource.kind === 'ReplicaSet' &&
      this.#scope.gates.has('DeploymentReplicaSetTerminatingReplicas')
    )
      status.terminatingReplicas = this.#getPodCounter(replicaSet).terminating
    if (semanticEqual(oldStatus, status)) return true
    return yield* writeStatus(this.#expectations.statusClientOf(owner), this.#adapter.resource, owner, status)
  }

  #relatedPods(replicaSet: ReplicaSet): Pod[] {
    const controller = controllerOf(replicaSet)
    if (controller === undefined) return this.#pods.controlledBy(replicaSet)
    return this.#owners.store.byIndex('controller', controller.uid).flatMap(sibling => this.#pods.controlledBy(sibling))
  }
}

/** The key includes the namespace, because a pod in another namespace could reference the owner's UID. */
const counterKey = (namespace = '', uid = ''): string => `${namespace}/${uid}`

/**
 * Converts a ReplicationController to a ReplicaSet. It keeps the original `apiVersion` and `kind`, which the pods'
 * owner references need.
 */
const asReplicaSet = (controller: ReplicationController): ReplicaSet => {
  const { selector, template = { spec: { containers: [] } }, ...spec } = controller.spec
  return { ...controller, spec: { ...spec, selector: { matchLabels: selector ?? {} }, template } }
}
