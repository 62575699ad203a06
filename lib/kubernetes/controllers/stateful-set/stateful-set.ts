// The StatefulSet controller manages pods that have stable names, an order and their own volumes. This file makes the
// API calls. The decisions are in `stateful-plan.ts` and `stateful-pod.ts`.

import type { Cause, Flow } from '../../../runtime/actor/index.js'
import {
  type ApiResult,
  type EventRecorder,
  type Hold,
  indexers,
  isConflict,
  isNamespaceTerminating,
  resources
} from '../../client/index.js'
import type { PersistentVolumeClaim, Pod, StatefulSet } from '../../kinds/index.js'
import { isBeingDeleted, matchesLabels, objectKey, selectorOf, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { applyAdoptionPlan, planAdoption } from '../pods/adoption.js'
import { RevisionHistory, surplusRevisions } from '../pods/controller-revisions.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { type NewPod, slowStartBatchSizes } from '../pods/pod-control.js'
import { PodExpectations } from '../pods/pod-expectations.js'
import { nextAvailableMs } from '../pods/pod-status-predicates.js'
import { type Failure, holdOfFailedRequest } from '../reasons.js'
import {
  buildActionEvent,
  conflictingControllerMessage,
  joinErrors,
  type StatefulSetAction
} from './stateful-events.js'
import {
  calculateStatefulSetStatus,
  planSteps,
  type StatefulSetSnapshot,
  type StatefulSetStep
} from './stateful-plan.js'
import {
  claimsOf,
  desiredClaimOwners,
  hasConflictingController,
  isStaleClaim,
  ordinalOf,
  revisionOf,
  withIdentityAndStorage
} from './stateful-pod.js'
import {
  explainClaimOwner,
  explainDeletion,
  holdOfFailedCreation,
  holdOfStatefulSet,
  Predecessors
} from './stateful-reasons.js'

export const statefulSetController: ControllerDefinition = {
  name: 'statefulset-controller',
  startTriggers: [{ resource: resources.statefulSets }],
  start: scope => new StatefulSetController(scope)
}

class StatefulSetController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #expectations
  readonly #queue
  readonly #sets
  readonly #pods
  readonly #claims
  readonly #history
  readonly #predecessors = new Map<string | undefined, Predecessors>() // Keyed by the StatefulSet's UID.
  /** Why the running sync of a StatefulSet could not create or delete a pod, by the StatefulSet's UID. */
  readonly #failures = new Map<string | undefined, Hold>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('statefulset-controller')
    this.#expectations = new PodExpectations(scope, 'StaleControllerConsistencyStatefulSet', key =>
      this.#queue.add(key)
    )
    this.#queue = scope.loop({
      workers: scope.options.concurrentStatefulsetSyncs,
      objectOf: key => this.#sets.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#sets = scope.informer({ resource: resources.statefulSets, indexers: { namespace: indexers.namespace } })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#history = new RevisionHistory<StatefulSet>(scope, resources.statefulSets, 'controller.kubernetes.io/hash')
    this.#pods = new OwnedPods<StatefulSet>(scope, {
      kind: 'StatefulSet',
      owners: this.#sets,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels),
      queue: this.#queue
    })
    this.#history.enqueueOwnersOnChange(this.#sets, this.#queue)
    const enqueue = (set: StatefulSet): void => this.#queue.add(objectKey(set.metadata))
    this.#sets.addHandler({ add: enqueue, update: (_, set) => enqueue(set), delete: enqueue })
    this.#sets.addHandler({ delete: ({ metadata }) => void this.#predecessors.delete(metadata.uid) })
    scope.endHoldsOnDeletion(this.#sets)
    this.#claims.addHandler({
      // A new claim gets its owner references in a later sync, once its pod exists.
      add: claim => this.#claimChanged(claim),
      // A new pod may be waiting for this claim to be deleted.
      delete: claim => this.#claimChanged(claim)
    })
  }

  #claimChanged({ metadata }: PersistentVolumeClaim): void {
    for (const set of this.#sets.store.byIndex('namespace', metadata.namespace ?? '')) {
      const belongsToSet = (set.spec.volumeClaimTemplates ?? []).some(template =>
        metadata.name?.startsWith(`${template.metadata.name}-${set.metadata.name}-`)
      )
      if (belongsToSet) this.#queue.add(objectKey(set.metadata))
    }
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const set = this.#sets.store.get(key)
    if (set === undefined) return 'done'
    // Otherwise nothing has to wait, because a pod's name keeps it from being created twice.
    if (this.#expectations.isCacheStale(set)) return 'retry'
    const plan = planAdoption(set, this.#pods.claimable(set), pod => ordinalOf(pod, set) !== undefined)
    const pods = yield* applyAdoptionPlan(this.#scope, set, resources.statefulSets, resources.pods, plan)
    const revisions = yield* this.#history.listOwned(set)
    if (pods === undefined || revisions === undefined) return 'retry'
    const newest = yield* this.#history.ensureCurrent(set, revisions)
    if (newest === undefined) return 'retry'
    const update = newest.revision
    const current = revisions.find(({ metadata }) => metadata.name === set.status?.currentRevision) ?? update
    const snapshot: StatefulSetSnapshot = {
      set,
      pods,
      current,
      update,
      nowMs: this.#scope.ctx.clusterMs,
      gates: this.#scope.gates
    }
    if (this.#scope.ctx.keepsHistory) this.#predecessorsOf(set).observe(set, pods)
    const stepsSucceeded = yield* this.#executePlan(snapshot)
    this.#publishHold(snapshot)
    const isStatusUpdated = yield* this.#updateStatus(snapshot, newest.collisionCount)
    const liveRevisions = new Set([current.metadata.name, update.metadata.name, ...pods.map(revisionOf)])
    const surplus = surplusRevisions(
      set,
      revisions.filter(({ metadata }) => !liveRevisions.has(metadata.name))
    )
    return (yield* this.#history.remove(set, surplus)) && stepsSucceeded && isStatusUpdated ? 'done' : 'retry'
  }

  #predecessorsOf(set: StatefulSet): Predecessors {
    const { uid } = set.metadata
    const predecessors = this.#predecessors.get(uid) ?? new Predecessors(set)
    // The StatefulSet may have been deleted during its sync.
    if (this.#sets.store.get(objectKey(set.metadata))?.metadata.uid === uid) this.#predecessors.set(uid, predecessors)
    return predecessors
  }

  #publishHold(snapshot: StatefulSetSnapshot): void {
    const { set } = snapshot
    const failure = this.#failures.get(set.metadata.uid)
    this.#failures.delete(set.metadata.uid)
    if (this.#scope.ctx.keepsHistory)
      this.#scope.holds.set(set, failure ?? holdOfStatefulSet(snapshot, name => this.#findStaleClaim(set, name)))
  }

  /** The queue keeps the earlier of two delays, so with the older rule a pod can wait for twice `minReadySeconds`. */
  #requeueForAvailability({ set, pods, nowMs }: StatefulSetSnapshot, availableCount: number): void {
    const { minReadySeconds = 0, replicas = 1 } = set.spec
    const key = objectKey(set.metadata)
    const dueMs = nextAvailableMs(pods, minReadySeconds, nowMs)
    const isExact = this.#scope.gates.has('StatefulSetSyncsAtAvailability')
    if (dueMs !== undefined) this.#queue.addAwaited(key, isExact ? dueMs - nowMs : minReadySeconds * 1000)
    else if (!isExact && minReadySeconds > 0 && availableCount !== replicas)
      this.#scope.addPeriodic(this.#queue, key, minReadySeconds * 1000, 'cluster')
  }

  *#updateStatus(snapshot: StatefulSetSnapshot, collisionCount: number | undefined): Flow<boolean> {
    const { set } = snapshot
    const status = calculateStatefulSetStatus(snapshot, collisionCount)
    this.#requeueForAvailability(snapshot, status.availableReplicas ?? 0)
    // Only other clients write conditions. Before 1.37, the controller drops them whenever it updates the status.
    const { conditions, ...oldStatus } = set.status ?? {}
    if (semanticEqual(status, oldStatus)) return true
    if (conditions !== undefined && this.#scope.gates.has('StatefulSetKeepsConditions')) status.conditions = conditions
    const result = yield* this.#expectations
      .statusClientOf(set)
      .updateStatus(resources.statefulSets, { ...set, status })
    return result.ok || result.error.reason === 'NotFound'
  }

  // Steps -------------------------------------------------------------------------------------------

  /** Executes the planned steps, one phase at a time. Returns false if a step failed. */
  *#executePlan(snapshot: StatefulSetSnapshot): Flow<boolean> {
    const { set } = snapshot
    const phases = planSteps(snapshot, {
      hasStaleClaim: name => this.#findStaleClaim(set, name) !== undefined,
      hasWrongOwners: pod => this.#claimsWithCorrectedOwners(set, pod).length > 0
    })
    for (const phase of phases) {
      const remaining = [...phase]
      for (const size of slowStartBatchSizes(remaining.length, this.#scope.client.timing.writesInFlightMax)) {
        const results = yield* this.#scope.all(remaining.splice(0, size).map(step => this.#executeStep(set, step)))
        if (!results.every(Boolean)) return false
      }
    }
    return true
  }

  #executeStep(set: StatefulSet, step: StatefulSetStep): Flow<boolean> {
    switch (step.do) {
      case 'create':
        return this.#scope.because(
          this.#predecessorsOf(set).explainCreation(set, step.pod.metadata),
          this.#createPod(set, step.pod)
        )
      case 'delete':
        return this.#scope.because(explainDeletion(set, step.pod), this.#deletePod(set, step.pod))
      case 'claim':
        return this.#ensureClaims(set, step.pod.metadata.name ?? '')
      case 'own':
        return this.#scope.because(explainClaimOwner(set, step.pod), this.#updateClaimOwners(set, step.pod))
      case 'update':
        return this.#updatePod(set, step.pod)
    }
  }

  *#createPod(set: StatefulSet, pod: NewPod): Flow<boolean> {
    const name = pod.metadata.name ?? ''
    const claimError = yield* this.#scope.because(
      { reason: `pod ${name} needed it` },
      this.#createMissingClaims(set, name)
    )
    if (claimError !== undefined) {
      const claims = this.#claimsOf(set, name).flatMap(({ existing }) => existing ?? [])
      this.#failures.set(set.metadata.uid, holdOfFailedCreation(name, claimError, claims.filter(isBeingDeleted)))
      this.#recordAction(set, { verb: 'create', pod: name, error: claimError.message })
      return false
    }
    const result = yield* this.#expectations.podClientOf(set).create(resources.pods, pod)
    if (result.ok) this.#predecessorsOf(set).add(set, result.value)
    else this.#failures.set(set.metadata.uid, holdOfFailedCreation(name, result.error))
    // The pod already exists, but the informer has not seen it yet.
    if (!result.ok && result.error.reason === 'AlreadyExists') return false
    this.#recordAction(set, { verb: 'create', pod: name, error: errorMessageOf(result) })
    return result.ok || isNamespaceTerminating(result.error)
  }

  *#deletePod(set: StatefulSet, pod: Pod): Flow<boolean> {
    const uid = pod.metadata.uid ?? ''
    const result = yield* this.#expectations
      .podClientOf(set)
      .delete(resources.pods, pod.metadata, { preconditions: { uid } })
    if (!result.ok && result.error.reason === 'NotFound') return true
    if (!result.ok)
      this.#failures.set(set.metadata.uid, holdOfFailedRequest(`cannot delete pod ${pod.metadata.name}`, result.error))
    this.#recordAction(set, { verb: 'delete', pod: pod.metadata.name ?? '', error: errorMessageOf(result) })
    return result.ok
  }

  #recordAction(set: StatefulSet, action: StatefulSetAction): void {
    const { type, reason, message } = buildActionEvent(set, action, this.#scope.gates)
    this.#recorder.event(set, type, reason, message)
  }

  // Claims ------------------------------------------------------------------------------------------

  #claimsOf(set: StatefulSet, podName: string) {
    const ordinal = ordinalOf({ metadata: { name: podName } } as Pod, set) ?? 0
    return claimsOf(set, ordinal).map(({ claim: desired }) => ({
      desired,
      existing: this.#claims.store.get(objectKey(desired.metadata))
    }))
  }

  #findStaleClaim(set: StatefulSet, podName: string): PersistentVolumeClaim | undefined {
    return this.#claimsOf(set, podName).find(
      ({ existing }) => existing !== undefined && isStaleClaim(existing, set, podName)
    )?.existing
  }

  /** Returns corrected copies of the pod's claims whose owner references are wrong. */
  #claimsWithCorrectedOwners(set: StatefulSet, pod: Pod): PersistentVolumeClaim[] {
    return this.#claimsOf(set, pod.metadata.name ?? '').flatMap(({ existing }) => {
      const owners = existing === undefined ? undefined : desiredClaimOwners(existing, set, pod)
      return existing === undefined || owners === undefined
        ? []
        : [{ ...existing, metadata: { ...existing.metadata, ownerReferences: [...owners] } }]
    })
  }

  *#ensureClaims(set: StatefulSet, pod: string): Flow<boolean> {
    return (yield* this.#createMissingClaims(set, pod)) === undefined
  }

  /**
   * Creates the pod's missing claims. Returns a failure if any claim could not be created or is being deleted.
   */
  *#createMissingClaims(set: StatefulSet, pod: string): Flow<Failure | undefined> {
    const errors: string[] = []
    const causes: Cause[] = []
    for (const { desired, existing } of this.#claimsOf(set, pod)) {
      const { name = '' } = desired.metadata
      if (existing !== undefined) {
        if (isBeingDeleted(existing)) errors.push(`pvc ${name} is being deleted`)
        else if (hasConflictingController(existing, set, pod))
          this.#recorder.event(set, 'Warning', 'ConflictingController', conflictingControllerMessage(name))
        continue
      }
      const result = yield* this.#scope.client.create(resources.persistentVolumeClaims, desired)
      if (!result.ok && result.error.reason === 'AlreadyExists') continue
      this.#recordAction(set, { verb: 'create', pod, claim: name, error: errorMessageOf(result) })
      if (result.ok) continue
      errors.push(`failed to create PVC ${name}: ${result.error.message}`)
      causes.push(...(result.error.causes ?? []))
    }
    const message = joinErrors(errors)
    return message === undefined ? undefined : { message, causes }
  }

  *#updateClaimOwners(set: StatefulSet, pod: Pod): Flow<boolean> {
    for (const desired of this.#claimsWithCorrectedOwners(set, pod)) {
      const result = yield* this.#scope.client.update(resources.persistentVolumeClaims, desired)
      if (result.ok || result.error.reason === 'NotFound') continue
      // Conflicts are expected, because the volume binder also updates new claims. Retry without recording an event.
      if (result.error.reason === 'Conflict') return false
      const error = `could not update claim ${desired.metadata.name} for delete policy ownerRefs: ${result.error.message}`
      this.#recordAction(set, { verb: 'update', pod: pod.metadata.name ?? '', error })
      return false
    }
    return true
  }

  /**
   * Corrects the pod's labels, volumes and claim owners. The API server rejects changes to a pod's volumes. In that
   * case the pod stays unchanged until it is deleted, and its replacement uses the new claims.
   */
  *#updatePod(set: StatefulSet, pod: Pod): Flow<boolean> {
    const name = pod.metadata.name ?? ''
    const desired = withIdentityAndStorage(pod, set)
    let error = desired.spec === pod.spec ? undefined : (yield* this.#createMissingClaims(set, name))?.message
    if (error === undefined && !(yield* this.#updateClaimOwners(set, pod))) return false
    if (error === undefined && desired !== pod) {
      const result = yield* this.#scope.client.update(resources.pods, desired)
      if (isConflict(result)) return false
      error = errorMessageOf(result)
    }
    this.#recordAction(set, { verb: 'update', pod: name, error })
    return error === undefined
  }
}

const errorMessageOf = (result: ApiResult<unknown>): string | undefined =>
  result.ok ? undefined : result.error.message
