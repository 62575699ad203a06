// The ReplicaSet controller maintains the desired number of pods for each ReplicaSet. The same code handles
// ReplicationControllers by converting each to the equivalent ReplicaSet, like the adapter in upstream's
// pkg/controller/replication.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Resource, resources } from '../../client/index.js'
import type { Pod, ReplicaSet, ReplicationController } from '../../kinds/index.js'
import { type ApiObject, controllerOf, formatTime, isBeingDeleted, objectKey, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { claim, planClaim } from '../pods/claim.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { type Failure, PodControl, podOf } from '../pods/pod-control.js'
import { isPodActive } from '../pods/pod-state.js'
import { type PodCounts, PodTally } from './pod-tally.js'
import { podsToCreate, podsToRemove, replicaSetStatus, selects } from './replica-set-plan.js'

export const replicaSetController: ControllerDefinition = {
  name: 'replicaset-controller',
  interests: [{ resource: resources.replicaSets }],
  needs: [],
  start: scope => new ReplicasController(scope, { component: 'replicaset-controller', resource: resources.replicaSets, view: one => one })
}

export const replicationController: ControllerDefinition = {
  name: 'replication-controller',
  interests: [{ resource: resources.replicationControllers }],
  needs: [],
  start: scope =>
    new ReplicasController(scope, {
      component: 'replication-controller',
      resource: resources.replicationControllers,
      view: asReplicaSet
    })
}

interface Keeping<T extends ApiObject> {
  readonly component: string
  readonly resource: Resource<T>
  readonly view: (object: T) => ReplicaSet
}

class ReplicasController<T extends ApiObject> {
  readonly #scope: ControllerScope
  readonly #keeping: Keeping<T>
  readonly #control
  readonly #owners
  readonly #pods
  readonly #queue
  readonly #tallies = new Map<string, PodTally>() // Holds one counter for each owner that has been synced.

  constructor(scope: ControllerScope, keeping: Keeping<T>) {
    this.#scope = scope
    this.#keeping = keeping
    const { component, resource, view } = keeping
    this.#control = new PodControl(scope, scope.recorder(component))
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#owners = scope.informer<T>({ resource, indexers: { namespace: indexers.namespace, controller: indexers.controller } })
    this.#pods = new OwnedPods<T>(scope, {
      kind: resource.kind,
      owners: this.#owners,
      selects: (owner, pod) => selects(view(owner), pod),
      queue: this.#queue
    })
    const enqueue = ({ metadata }: T): void => this.#queue.add(objectKey(metadata))
    const untally = ({ metadata }: T): void => void this.#tallies.delete(tallyKey(metadata.namespace, metadata.uid))
    this.#owners.addHandler({ add: enqueue, update: (_, owner) => enqueue(owner), delete: untally })
    const tallyOf = (pod: Pod) => this.#tallies.get(tallyKey(pod.metadata.namespace, controllerOf(pod)?.uid))
    this.#pods.informer.addHandler({
      add: pod => tallyOf(pod)?.set(pod),
      update: (old, pod) => {
        if (controllerOf(old)?.uid !== controllerOf(pod)?.uid) tallyOf(old)?.delete(old)
        tallyOf(pod)?.set(pod)
      },
      delete: pod => tallyOf(pod)?.delete(pod)
    })
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const owner = this.#owners.store.get(key)
    if (owner === undefined) return 'done'
    const replicaSet = this.#keeping.view(owner)
    const tally = this.#tally(replicaSet)
    if (tally.size > (replicaSet.spec.replicas ?? 1) || tally.hasClaims(this.#pods.orphansBeside(replicaSet)))
      return yield* this.#syncEach(replicaSet)
    // As in upstream, pods created by this sync are counted by the next one.
    const counts = tally.counts(this.#scope.ctx.clusterMs)
    return yield* this.#report(replicaSet, counts, yield* this.#create(replicaSet, counts.replicas))
  }

  /** Iterates over all pods. This slow path is needed only when pods must be adopted, released or deleted. */
  *#syncEach(replicaSet: ReplicaSet): Flow<Reconciled> {
    const plan = planClaim(replicaSet, this.#pods.claimable(replicaSet).filter(isPodActive))
    const owned = yield* claim(this.#scope, replicaSet, this.#keeping.resource, resources.pods, plan)
    if (owned === undefined) return 'retry'
    const failure = (yield* this.#create(replicaSet, owned.length)) ?? (yield* this.#remove(replicaSet, owned))
    // Count the latest cached version of each pod. A pod that was just deleted stops counting once the informer shows the deletion.
    const pods = owned.map(pod => this.#pods.informer.store.get(objectKey(pod.metadata)) ?? pod)
    return yield* this.#report(replicaSet, new PodTally(replicaSet, pods).counts(this.#scope.ctx.clusterMs), failure)
  }

  #tally(replicaSet: ReplicaSet): PodTally {
    const { namespace, uid, generation } = replicaSet.metadata
    const known = this.#tallies.get(tallyKey(namespace, uid))
    if (known !== undefined && known.generation === generation) return known
    const tally = new PodTally(
      replicaSet,
      this.#pods.of(replicaSet).filter(({ metadata }) => metadata.namespace === namespace)
    )
    this.#tallies.set(tallyKey(namespace, uid), tally)
    return tally
  }

  *#create(replicaSet: ReplicaSet, active: number): Flow<Failure | undefined> {
    const count = podsToCreate(replicaSet, active)
    if (count === 0 || isBeingDeleted(replicaSet)) return undefined
    return (yield* this.#control.create(replicaSet, count, () => podOf(replicaSet, replicaSet.spec.template))).failure
  }

  *#remove(replicaSet: ReplicaSet, active: readonly Pod[]): Flow<Failure | undefined> {
    if (isBeingDeleted(replicaSet)) return undefined
    const surplus = podsToRemove(replicaSet, active, this.#related(replicaSet), this.#scope.ctx.clusterMs)
    return surplus.length === 0 ? undefined : (yield* this.#control.remove(replicaSet, surplus)).failure
  }

  *#report(replicaSet: ReplicaSet, counts: PodCounts, failure: Failure | undefined): Flow<Reconciled> {
    return (yield* this.#updateStatus(replicaSet, counts, failure)) && failure === undefined ? 'done' : 'retry'
  }

  /**
   * Writes the status onto the latest cached version of the owner. Its `observedGeneration` is the generation that this
   * sync acted on.
   */
  *#updateStatus(replicaSet: ReplicaSet, counts: PodCounts, failure: Failure | undefined): Flow<boolean> {
    const { ctx, client } = this.#scope
    const key = objectKey(replicaSet.metadata)
    const owner = this.#owners.store.get(key)
    if (owner === undefined || owner.metadata.uid !== replicaSet.metadata.uid) return true
    const { status: before } = this.#keeping.view(owner)
    const nowMs = ctx.clusterMs
    if (counts.nextAvailableMs !== undefined) this.#queue.addAwaited(key, Math.max(0, counts.nextAvailableMs - nowMs))
    const status = replicaSetStatus({ ...replicaSet, ...(before && { status: before }) }, counts, failure, formatTime(nowMs))
    if (this.#keeping.resource.kind === 'ReplicaSet' && this.#scope.gates.has('DeploymentReplicaSetTerminatingReplicas'))
      status.terminatingReplicas = this.#tally(replicaSet).terminating
    if (semanticEqual(before, status)) return true
    const result = yield* client.updateStatus<T>(this.#keeping.resource, { ...owner, status })
    return result.ok || result.error.reason === 'NotFound'
  }

  #related(replicaSet: ReplicaSet): Pod[] {
    const controller = controllerOf(replicaSet)
    if (controller === undefined) return this.#pods.of(replicaSet)
    return this.#owners.store.byIndex('controller', controller.uid).flatMap(sibling => this.#pods.of(sibling))
  }
}

/** The key includes the namespace, because a pod in another namespace could reference the owner's UID. */
const tallyKey = (namespace = '', uid = ''): string => `${namespace}/${uid}`

/**
 * Converts a ReplicationController to a ReplicaSet. It keeps the original `apiVersion` and `kind`, which the pods'
 * owner references need.
 */
const asReplicaSet = (controller: ReplicationController): ReplicaSet => {
  const { selector, template = { spec: { containers: [] } }, ...spec } = controller.spec
  return { ...controller, spec: { ...spec, selector: { matchLabels: selector ?? {} }, template } }
}
