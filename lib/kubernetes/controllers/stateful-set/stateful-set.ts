// The StatefulSet controller manages pods that have stable names, an order and their own volumes. This file makes the
// API calls. The decisions are in `stateful-plan.ts` and `stateful-pod.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, isConflict, isNamespaceTerminating, type Recorder, type Result, resources } from '../../client/index.js'
import type { PersistentVolumeClaim, Pod, StatefulSet } from '../../kinds/index.js'
import { isBeingDeleted, matchesLabels, objectKey, selectorOf, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { claim, planClaim } from '../pods/claim.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { type NewPod, slowStart } from '../pods/pod-control.js'
import { nextAvailableMs } from '../pods/pod-state.js'
import { RevisionHistory, surplusRevisions } from '../pods/revisions.js'
import { aggregate, conflictOf, type Deed, tell } from './stateful-events.js'
import { planSteps, type StatefulView, type Step, statefulStatus } from './stateful-plan.js'
import { claimOwners, claimsOf, conformed, isOthers, isStaleClaim, ordinalOf, revisionOf } from './stateful-pod.js'

export const statefulSetController: ControllerDefinition = {
  name: 'statefulset-controller',
  interests: [{ resource: resources.statefulSets }],
  needs: [],
  start: scope => new StatefulSetController(scope)
}

class StatefulSetController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #queue
  readonly #sets
  readonly #pods
  readonly #claims
  readonly #history

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('statefulset-controller')
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#sets = scope.informer({ resource: resources.statefulSets, indexers: { namespace: indexers.namespace } })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#history = new RevisionHistory<StatefulSet>(scope, resources.statefulSets, 'controller.kubernetes.io/hash')
    this.#pods = new OwnedPods<StatefulSet>(scope, {
      kind: 'StatefulSet',
      owners: this.#sets,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels),
      queue: this.#queue
    })
    this.#history.wake(this.#sets, this.#queue)
    const enqueue = (set: StatefulSet): void => this.#queue.add(objectKey(set.metadata))
    this.#sets.addHandler({ add: enqueue, update: (_, set) => enqueue(set), delete: enqueue })
    this.#claims.addHandler({
      // A new claim gets its owner references in a later sync, once its pod exists.
      add: claim => this.#claimChanged(claim),
      // A new pod may be waiting for this claim to be deleted.
      delete: claim => this.#claimChanged(claim)
    })
  }

  #claimChanged({ metadata }: PersistentVolumeClaim): void {
    for (const set of this.#sets.store.byIndex('namespace', metadata.namespace ?? '')) {
      const isMeant = (set.spec.volumeClaimTemplates ?? []).some(one =>
        metadata.name?.startsWith(`${one.metadata.name}-${set.metadata.name}-`)
      )
      if (isMeant) this.#queue.add(objectKey(set.metadata))
    }
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const set = this.#sets.store.get(key)
    if (set === undefined) return 'done'
    const plan = planClaim(set, this.#pods.claimable(set), pod => ordinalOf(pod, set) !== undefined)
    const pods = yield* claim(this.#scope, set, resources.statefulSets, resources.pods, plan)
    const revisions = yield* this.#history.of(set)
    if (pods === undefined || revisions === undefined) return 'retry'
    const newest = yield* this.#history.current(set, revisions)
    if (newest === undefined) return 'retry'
    const update = newest.revision
    const current = revisions.find(({ metadata }) => metadata.name === set.status?.currentRevision) ?? update
    const view: StatefulView = { set, pods, current, update, nowMs: this.#scope.ctx.clusterMs, gates: this.#scope.gates }
    const isManaged = yield* this.#manage(view)
    const isTold = yield* this.#updateStatus(view, newest.collisionCount)
    const used = new Set([current.metadata.name, update.metadata.name, ...pods.map(revisionOf)])
    const surplus = surplusRevisions(
      set,
      revisions.filter(({ metadata }) => !used.has(metadata.name))
    )
    return (yield* this.#history.remove(surplus)) && isManaged && isTold ? 'done' : 'retry'
  }

  *#updateStatus(view: StatefulView, collisionCount: number | undefined): Flow<boolean> {
    const { set, pods, nowMs } = view
    const dueMs = nextAvailableMs(pods, set.spec.minReadySeconds ?? 0, nowMs)
    if (dueMs !== undefined) this.#queue.addAwaited(objectKey(set.metadata), dueMs - nowMs)
    const status = statefulStatus(view, collisionCount)
    // Only other clients write conditions. Before 1.37, the controller drops them whenever it updates the status.
    const { conditions, ...known } = set.status ?? {}
    if (semanticEqual(status, known)) return true
    if (conditions !== undefined && this.#scope.gates.has('StatefulSetKeepsConditions')) status.conditions = conditions
    const result = yield* this.#scope.client.updateStatus(resources.statefulSets, { ...set, status })
    return result.ok || result.error.reason === 'NotFound'
  }

  // Steps -------------------------------------------------------------------------------------------

  /** Executes the planned steps, one phase at a time. Returns false if a step failed. */
  *#manage(view: StatefulView): Flow<boolean> {
    const { set } = view
    const phases = planSteps(view, {
      isHeld: name => this.#claimsOf(set, name).some(({ known }) => known !== undefined && isStaleClaim(known, set, name)),
      hasWrongOwners: pod => this.#misowned(set, pod).length > 0
    })
    for (const phase of phases) {
      const left = [...phase]
      for (const size of slowStart(left.length)) {
        const done = yield* this.#scope.all(left.splice(0, size).map(step => this.#take(set, step)))
        if (!done.every(Boolean)) return false
      }
    }
    return true
  }

  #take(set: StatefulSet, step: Step): Flow<boolean> {
    switch (step.do) {
      case 'create':
        return this.#create(set, step.pod)
      case 'delete':
        return this.#delete(set, step.pod)
      case 'claim':
        return this.#complete(set, step.pod.metadata.name ?? '')
      case 'own':
        return this.#own(set, step.pod)
      case 'update':
        return this.#update(set, step.pod)
    }
  }

  *#create(set: StatefulSet, pod: NewPod): Flow<boolean> {
    const name = pod.metadata.name ?? ''
    const lack = yield* this.#provide(set, name)
    if (lack !== undefined) {
      this.#tell(set, { verb: 'create', pod: name, fault: lack })
      return false
    }
    const result = yield* this.#scope.client.create(resources.pods, pod)
    // The pod already exists, but the informer has not seen it yet.
    if (!result.ok && result.error.reason === 'AlreadyExists') return false
    this.#tell(set, { verb: 'create', pod: name, fault: faultOf(result) })
    return result.ok || isNamespaceTerminating(result.error)
  }

  *#delete(set: StatefulSet, pod: Pod): Flow<boolean> {
    const uid = pod.metadata.uid ?? ''
    const result = yield* this.#scope.client.delete(resources.pods, pod.metadata, { preconditions: { uid } })
    if (!result.ok && result.error.reason === 'NotFound') return true
    this.#tell(set, { verb: 'delete', pod: pod.metadata.name ?? '', fault: faultOf(result) })
    return result.ok
  }

  #tell(set: StatefulSet, deed: Deed): void {
    const { type, reason, message } = tell(set, deed, this.#scope.gates)
    this.#recorder.event(set, type, reason, message)
  }

  // Claims ------------------------------------------------------------------------------------------

  #claimsOf(set: StatefulSet, podName: string) {
    const ordinal = ordinalOf({ metadata: { name: podName } } as Pod, set) ?? 0
    return claimsOf(set, ordinal).map(({ claim: wanted }) => ({ wanted, known: this.#claims.store.get(objectKey(wanted.metadata)) }))
  }

  /** Returns corrected copies of the pod's claims whose owner references are wrong. */
  #misowned(set: StatefulSet, pod: Pod): PersistentVolumeClaim[] {
    return this.#claimsOf(set, pod.metadata.name ?? '').flatMap(({ known }) => {
      const owners = known === undefined ? undefined : claimOwners(known, set, pod)
      return known === undefined || owners === undefined
        ? []
        : [{ ...known, metadata: { ...known.metadata, ownerReferences: [...owners] } }]
    })
  }

  *#complete(set: StatefulSet, pod: string): Flow<boolean> {
    return (yield* this.#provide(set, pod)) === undefined
  }

  /** Creates the pod's missing claims. Returns an error message if any claim could not be created or is being deleted. */
  *#provide(set: StatefulSet, pod: string): Flow<string | undefined> {
    const faults: string[] = []
    for (const { wanted, known } of this.#claimsOf(set, pod)) {
      const { name = '' } = wanted.metadata
      if (known !== undefined) {
        if (isBeingDeleted(known)) faults.push(`pvc ${name} is being deleted`)
        else if (isOthers(known, set, pod)) this.#recorder.event(set, 'Warning', 'ConflictingController', conflictOf(name))
        continue
      }
      const result = yield* this.#scope.client.create(resources.persistentVolumeClaims, wanted)
      if (!result.ok && result.error.reason === 'AlreadyExists') continue
      this.#tell(set, { verb: 'create', pod, claim: name, fault: faultOf(result) })
      if (!result.ok) faults.push(`failed to create PVC ${name}: ${result.error.message}`)
    }
    return aggregate(faults)
  }

  *#own(set: StatefulSet, pod: Pod): Flow<boolean> {
    for (const wanted of this.#misowned(set, pod)) {
      const result = yield* this.#scope.client.update(resources.persistentVolumeClaims, wanted)
      if (result.ok || result.error.reason === 'NotFound') continue
      // Conflicts are expected, because the volume binder also updates new claims. Retry without recording an event.
      if (result.error.reason === 'Conflict') return false
      const fault = `could not update claim ${wanted.metadata.name} for delete policy ownerRefs: ${result.error.message}`
      this.#tell(set, { verb: 'update', pod: pod.metadata.name ?? '', fault })
      return false
    }
    return true
  }

  /**
   * Corrects the pod's labels, volumes and claim owners. The API server rejects changes to a pod's volumes. In that
   * case the pod stays unchanged until it is deleted, and its replacement uses the new claims.
   */
  *#update(set: StatefulSet, pod: Pod): Flow<boolean> {
    const name = pod.metadata.name ?? ''
    const wanted = conformed(pod, set)
    let fault = wanted.spec === pod.spec ? undefined : yield* this.#provide(set, name)
    if (fault === undefined && !(yield* this.#own(set, pod))) return false
    if (fault === undefined && wanted !== pod) {
      const result = yield* this.#scope.client.update(resources.pods, wanted)
      if (isConflict(result)) return false
      fault = faultOf(result)
    }
    this.#tell(set, { verb: 'update', pod: name, fault })
    return fault === undefined
  }
}

const faultOf = (result: Result<unknown>): string | undefined => (result.ok ? undefined : result.error.message)
