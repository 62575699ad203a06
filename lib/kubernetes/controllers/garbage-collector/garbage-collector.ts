// The garbage collector deletes objects whose owners are all gone. It also implements foreground deletion and
// orphaning.
//
// It has an informer for every kind that the API serves.
//
// It never deletes an object based on a cache alone. An owner counts as gone only after its deletion was observed, or
// after a live read returned NotFound or a different UID. That result applies only to references with the same kind,
// apiVersion, namespace, name and UID. Each delete has preconditions, so it fails if the object changed after its
// owners were checked.
//
// A kind that cannot be read delays only its own objects and their dependents. The exception is orphaning and
// foreground deletion, which wait briefly for newly discovered kinds to be listed because those may include dependents.
// Also, as upstream, a new collector collects nothing until it has listed every kind, or has waited for 30 s.

import { delay, type Flow, type FlowHandle } from '../../../runtime/actor/index.js'
import { type EventRecorder, groupResource, type Informer, type ObjectName, type Resource } from '../../client/index.js'
import { type ApiObject, apiVersionOf, type OwnerReference, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { discover, isCollectable, isNoLongerServed } from '../discovery.js'
import { objectOf } from '../reasons.js'
import {
  explainLostOwners,
  explainOrphaning,
  holdOfForegroundDeletion,
  type LostOwner,
  objectOfNode
} from './collector-reasons.js'
import {
  type CollectorWork,
  decideByOwners,
  foregroundFinalizer,
  type GraphNode,
  OwnerGraph,
  type OwnerState,
  type OwnerVerdict,
  orphanFinalizer,
  referenceMatchesOwner
} from './owner-graph.js'

export const garbageCollector: ControllerDefinition = {
  name: 'garbage-collector',
  serviceAccount: 'generic-garbage-collector',
  queueName: 'garbage_collector_attempt_to_delete',
  rateFactors: { qps: 2, burst: 1 }, // A deletion takes two requests.
  start: scope => new GarbageCollector(scope)
}

const discoveryIntervalMs = 30_000 // Upstream uses the same interval. A change to a CRD also triggers discovery.
const deleteAttemptsMax = 10 // The number of attempts to delete an object that keeps changing, before backing off.
// How long to wait for the first list of a newly discovered kind that does not respond. During orphaning, a missed
// dependent would wrongly be deleted. Orphaning therefore waits as long as it would take the controller manager to lose
// its Lease if the API server were down. During foreground deletion, a missed dependent would merely be deleted after
// its owner.
const listWaitMs = { orphan: 15_000, foreground: 4_000 }
// The collector stops waiting for a kind after its list request was rejected this many times.
const listRejectionsMax = 3
const initialSyncTimeoutMs = 30_000
const listPollMs = 20
const crdGroup = 'apiextensions.k8s.io'

class GarbageCollector {
  readonly #scope: ControllerScope
  readonly #graph = new OwnerGraph()
  readonly #informers = new Map<string, Informer<ApiObject>>()
  /** Maps each informer that has not completed its first list to the time when it started. */
  readonly #unsyncedInformers = new Map<Informer<ApiObject>, number>()
  /** The kinds whose informer is unsynced or failing, and for which a live read is in flight. */
  readonly #probesInFlight = new Set<string>()
  readonly #recorder: EventRecorder
  readonly #queue
  readonly #discoveryQueue
  /** This is set while the collector waits for its first lists. `keys` is the work that has come up meanwhile. */
  #initialSync: { readonly timeout: FlowHandle; readonly keys: Set<string> } | undefined

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('garbage-collector-controller', scope.client.withOwnRateLimit())
    this.#discoveryQueue = scope.loop({ workers: 1, reconcile: () => this.#discover() })
    this.#queue = scope.loop({
      workers: scope.options.concurrentGcSyncs,
      objectOf: uid => this.#objectOf(uid),
      reconcile: key => this.#reconcile(key)
    })
    this.#initialSync = { timeout: scope.ctx.run(this.#endInitialSyncAfter(initialSyncTimeoutMs)), keys: new Set() }
    this.#discoveryQueue.add('')
  }

  #objectOf(uid: string): ApiObject | undefined {
    const node = this.#graph.get(uid)
    return node && objectOfNode(node)
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    if (this.#initialSync !== undefined) {
      this.#initialSync.keys.add(key)
      return 'done'
    }
    if (key.startsWith('orphan/')) return yield* this.#orphanDependents(key.slice('orphan/'.length))
    return yield* this.#attemptToDelete(key)
  }

  // The initial sync ---------------------------------------------------------------------------------

  *#endInitialSyncAfter(delayMs: number): Flow<void> {
    yield* delay(delayMs)
    this.#endInitialSync()
  }

  #endInitialSyncIfListed(): void {
    if (this.#initialSync === undefined || this.#informers.size === 0) return
    if ([...this.#informers.values()].every(({ synced }) => synced)) this.#endInitialSync()
  }

  #endInitialSync(): void {
    if (this.#initialSync === undefined) return
    const { timeout, keys } = this.#initialSync
    this.#initialSync = undefined
    timeout.cancel()
    for (const key of keys) this.#queue.add(key)
  }

  // Discovering and watching kinds -------------------------------------------------------------------

  *#discover(): Flow<ReconcileResult> {
    const discovery = yield* discover(this.#scope.discoveryClient)
    this.#scope.kinds.update(discovery)
    this.#scope.addPeriodic(this.#discoveryQueue, '', discoveryIntervalMs, 'monotonic')
    const served = new Map(
      discovery.resources.filter(isCollectable).map(resource => [groupResource(resource), resource])
    )
    for (const [name, informer] of [...this.#informers]) {
      if (!isNoLongerServed(discovery, informer.resource)) continue
      this.#scope.release(informer)
      this.#informers.delete(name)
      this.#unsyncedInformers.delete(informer)
      for (const object of informer.store.values()) this.#enqueueWork(this.#graph.remove(object.metadata.uid ?? ''))
    }
    for (const [name, resource] of served) if (!this.#informers.has(name)) this.#watchResource(name, resource)
    this.#endInitialSyncIfListed()
    const [failure] = discovery.failures
    return failure === undefined ? 'done' : { blockedBy: `cannot discover ${failure.text}` }
  }

  #watchResource(name: string, resource: Resource): void {
    const informer = this.#scope.optionalInformer({ resource })
    this.#unsyncedInformers.set(informer, this.#scope.ctx.nowMs)
    this.#informers.set(name, informer)
    informer.addHandler({
      add: object => this.#enqueueWork(this.#graph.observe(object, resource)),
      update: (_, object) => this.#enqueueWork(this.#graph.observe(object, resource)),
      delete: ({ metadata: { uid = '', name: objectName = '', namespace } }, isDeletionObserved) => {
        const owner = { apiVersion: apiVersionOf(resource), kind: resource.kind, name: objectName, uid }
        this.#enqueueWork(this.#graph.remove(uid, isDeletionObserved ? identityOf(owner, namespace) : undefined))
      }
    })
    informer.whenSynced(() => this.#endInitialSyncIfListed())
    const endHold = ({ metadata }: ApiObject): void => this.#scope.holds.set(objectOf(resource, metadata), undefined)
    informer.addHandler({
      update: (old, object) => (deletesDependents(old) && !deletesDependents(object) ? endHold(object) : undefined),
      delete: object => (object.metadata.deletionTimestamp === undefined ? undefined : endHold(object))
    })
    if (resource.group !== crdGroup) return
    const scheduleDiscovery = (): void => this.#discoveryQueue.addAfter('', 100, 'monotonic')
    informer.addHandler({
      add: (_, initial) => (initial ? undefined : scheduleDiscovery()),
      update: scheduleDiscovery,
      delete: scheduleDiscovery
    })
  }

  /**
   * Returns true and requeues the key if a newly discovered kind is still being listed, since the graph may then be
   * missing dependents.
   */
  #requeueIfListsPending(key: string, waitMs = listWaitMs.foreground): boolean {
    for (const informer of this.#unsyncedInformers.keys()) {
      const { synced, failure } = informer
      if (synced || (failure !== undefined && failure.error.code !== 0 && failure.count >= listRejectionsMax))
        this.#unsyncedInformers.delete(informer)
    }
    const mustWait = [...this.#unsyncedInformers.values()].some(startedMs => this.#scope.ctx.nowMs < startedMs + waitMs)
    if (mustWait) this.#queue.addAfter(key, listPollMs, 'monotonic')
    return mustWait
  }

  #enqueueWork({ examine, orphan, crossNamespace }: CollectorWork): void {
    for (const uid of examine) this.#queue.add(uid)
    for (const uid of orphan) this.#queue.add(`orphan/${uid}`)
    for (const { dependent, reference } of crossNamespace) {
      const { resource, namespace = '', name, uid } = dependent
      const { apiVersion, kind, name: owner, uid: ownerUid } = reference
      const involvedObject = {
        apiVersion: apiVersionOf(resource),
        kind: resource.kind,
        ...(namespace === '' ? {} : { namespace }),
        name,
        uid
      }
      const ownerText = `[${apiVersion}/${kind}, namespace: ${namespace}, name: ${owner}, uid: ${ownerUid}]`
      const message = `ownerRef ${ownerText} does not exist in namespace ${JSON.stringify(namespace)}`
      this.#recorder.event(involvedObject, 'Warning', 'OwnerRefInvalidNamespace', message)
    }
  }

  // Processing one object ----------------------------------------------------------------------------

  *#attemptToDelete(uid: string): Flow<ReconcileResult> {
    const node = this.#graph.get(uid)
    if (node === undefined || (node.beingDeleted && !node.deletesDependents)) return 'done'
    if (node.deletesDependents ? this.#requeueIfListsPending(uid) : this.#hasOnlyLiveOwners(node)) return 'done'
    const live = yield* this.#readLive(node)
    if (live === 'unknown') return 'retry'
    if (live === 'gone') return 'done'
    if (node.deletesDependents) return yield* this.#finishForeground(node, live)
    const states: OwnerState[] = []
    const lostOwners: LostOwner[] = []
    const ownersRead = new Map<string, ApiObject>()
    let outcome: ReconcileResult = 'done'
    for (const owner of live.metadata.ownerReferences ?? []) {
      const state = yield* this.#getOwnerState(owner, live.metadata.namespace, ownersRead)
      if (state === 'unknown') return 'retry'
      if (state === 'impossible') return 'done'
      states.push(state)
      if (state !== 'solid') lostOwners.push(this.#describeLostOwner(owner, live, ownersRead.get(owner.uid)))
      // The deletion of an owner that is not in the graph would go unnoticed, so keep retrying until the owner is in
      // the graph.
      if (state !== 'gone' && this.#graph.get(owner.uid) === undefined) outcome = 'retry'
    }
    // The propagation policy depends on whether this object has dependents, so all kinds must be listed first.
    if (states.includes('waiting') && this.#requeueIfListsPending(uid)) return 'done'
    const verdict = decideByOwners(live, states, this.#graph.dependentsOf(uid).length > 0)
    if (verdict.action === 'keep') return outcome
    const why = explainLostOwners(live, lostOwners)
    if (verdict.action === 'delete') return yield* this.#scope.because(why, this.#deleteObject(node, live, verdict))
    const released = yield* this.#scope.because(why, this.#patch(node, live, { ownerReferences: verdict.owners }))
    return released === 'unknown' ? 'retry' : outcome
  }

  #describeLostOwner(reference: OwnerReference, { metadata }: ApiObject, found: ApiObject | undefined): LostOwner {
    const ownerRecord = this.#graph.ownerRecordOf(reference.uid)
    const isClusterScoped = ownerRecord?.absentIdentities.has(identityOf(reference, undefined)) === true
    const namespace = isClusterScoped ? undefined : metadata.namespace
    return { reference, namespace, found, node: this.#graph.get(reference.uid), ownerRecord }
  }

  /**
   * Returns whether every owner is in the graph, matches its reference, and is not being deleted in the foreground. A
   * stale result is harmless, because the owner's delete event will trigger another check.
   */
  #hasOnlyLiveOwners(node: GraphNode): boolean {
    return node.owners.every(reference => {
      const owner = this.#graph.get(reference.uid)
      return owner !== undefined && !owner.deletesDependents && referenceMatchesOwner(reference, node, owner)
    })
  }

  /**
   * Deletes the object only if its owner references are still the ones that were checked, because a client may have
   * added a live owner.
   */
  *#deleteObject(node: GraphNode, evaluated: ApiObject, { propagationPolicy }: OwnerVerdict): Flow<ReconcileResult> {
    let live: ApiObject | 'gone' | 'unknown' = evaluated
    let owners = evaluated.metadata.ownerReferences ?? []
    // Objects in an ownership cycle would wait for each other forever. Clearing `blockOwnerDeletion` on this object's
    // references breaks the cycle.
    const mayBeCycle =
      propagationPolicy === 'Foreground' &&
      this.#graph.dependentsOf(node.uid).some(dependent => dependent.deletesDependents)
    if (mayBeCycle && owners.some(({ blockOwnerDeletion }) => blockOwnerDeletion === true)) {
      owners = owners.map(owner => ({ ...owner, blockOwnerDeletion: false }))
      live = yield* this.#patch(node, live, { ownerReferences: owners })
    }
    for (let attempts = 0; attempts < deleteAttemptsMax; attempts++) {
      if (live === 'gone') return 'done'
      if (live === 'unknown' || !semanticEqual(live.metadata.ownerReferences, owners)) return 'retry'
      const { uid = '', resourceVersion = '' } = live.metadata
      const deletion = { preconditions: { uid, resourceVersion }, propagationPolicy }
      const result = yield* this.#scope.client.delete(node.resource, node, deletion)
      if (result.ok || result.error.reason === 'NotFound') return 'done'
      if (result.error.reason !== 'Conflict') return 'retry'
      live = yield* this.#readLive(node)
    }
    return 'retry'
  }

  *#finishForeground(node: GraphNode, live: ApiObject): Flow<ReconcileResult> {
    const blocking = this.#graph.blockingDependentsOf(node.uid)
    this.#scope.holds.set(objectOfNode(node), holdOfForegroundDeletion(blocking))
    if (blocking.length === 0) {
      const isAlone = this.#graph.dependentsOf(node.uid).length === 0
      const reason = isAlone ? 'no dependent was left' : 'no dependent with blockOwnerDeletion was left'
      return yield* this.#scope.because({ reason }, this.#removeFinalizer(node, live, foregroundFinalizer))
    }
    for (const dependent of blocking) if (!dependent.deletesDependents) this.#queue.add(dependent.uid)
    return 'done'
  }

  *#orphanDependents(uid: string): Flow<ReconcileResult> {
    const owner = this.#graph.get(uid)
    if (
      owner === undefined ||
      !owner.orphansDependents ||
      this.#requeueIfListsPending(`orphan/${uid}`, listWaitMs.orphan)
    )
      return 'done'
    for (const dependent of this.#graph.dependentsOf(uid)) {
      const live = yield* this.#readLive(dependent)
      if (live === 'unknown') return 'retry'
      if (live === 'gone') continue
      const ownerReferences = (live.metadata.ownerReferences ?? []).filter(reference => reference.uid !== uid)
      const orphaned = yield* this.#scope.because(
        explainOrphaning(owner),
        this.#patch(dependent, live, { ownerReferences })
      )
      if (orphaned === 'unknown') return 'retry'
    }
    const live = yield* this.#readLive(owner)
    if (live === 'unknown') return 'retry'
    return live === 'gone' ? 'done' : yield* this.#removeFinalizer(owner, live, orphanFinalizer)
  }

  *#removeFinalizer(node: GraphNode, live: ApiObject, finalizer: string): Flow<ReconcileResult> {
    const finalizers = live.metadata.finalizers ?? []
    if (!finalizers.includes(finalizer)) return 'done'
    const patched = yield* this.#patch(node, live, { finalizers: finalizers.filter(name => name !== finalizer) })
    return patched === 'unknown' ? 'retry' : 'done'
  }

  // Uses a JSON merge patch, because custom resources do not support strategic merge patches. Such a patch replaces
  // whole lists, so it includes the `resourceVersion` that was read.
  *#patch(
    node: GraphNode,
    live: ApiObject,
    change: { ownerReferences?: readonly OwnerReference[]; finalizers?: readonly string[] }
  ): Flow<ApiObject | 'gone' | 'unknown'> {
    const { uid, resourceVersion } = live.metadata
    const result = yield* this.#scope.client.patch(node.resource, node, {
      metadata: { uid, resourceVersion, ...change }
    })
    if (result.ok) return result.value
    return result.error.reason === 'NotFound' ? 'gone' : 'unknown'
  }

  // Live reads ---------------------------------------------------------------------------------------

  *#readLive(node: GraphNode): Flow<ApiObject | 'gone' | 'unknown'> {
    const found = yield* this.#read(node.resource, node)
    return typeof found === 'string' || found.metadata.uid === node.uid ? found : 'gone'
  }

  /**
   * Reads an object from the API server. If the kind's informer is unsynced or failing, reads may hang too. Only one
   * such read runs per kind, so that they cannot occupy all workers.
   */
  *#read(resource: Resource, objectName: ObjectName): Flow<ApiObject | 'gone' | 'unknown'> {
    const name = groupResource(resource)
    const informer = this.#informers.get(name)
    const isProbe = informer !== undefined && (!informer.synced || informer.failure !== undefined)
    if (isProbe && this.#probesInFlight.has(name)) return 'unknown'
    if (isProbe) this.#probesInFlight.add(name)
    const result = yield* this.#scope.client.get(resource, objectName)
    if (isProbe) this.#probesInFlight.delete(name)
    if (result.ok) return result.value
    return result.error.reason === 'NotFound' ? 'gone' : 'unknown'
  }

  /**
   * Determines the state of an owner. Returns "impossible" if a cluster-scoped object references a namespaced owner.
   * Such an object is kept and not retried, as in upstream. An owner that exists is added to `ownersRead`.
   */
  *#getOwnerState(
    owner: OwnerReference,
    namespace: string | undefined,
    ownersRead: Map<string, ApiObject>
  ): Flow<OwnerState | 'unknown' | 'impossible'> {
    const ownerRecord = this.#graph.ownerRecordOf(owner.uid)
    // An owner that is recorded as absent counts as gone, even if its kind is no longer served.
    if (
      ownerRecord?.absentIdentities.has(identityOf(owner, undefined)) ||
      ownerRecord?.absentIdentities.has(identityOf(owner, namespace))
    )
      return 'gone'
    const resource = yield* this.#scope.kinds.find(owner.apiVersion, owner.kind)
    // If the kind is not served, that does not prove that the owner is gone.
    if (resource === undefined) return 'unknown'
    if (resource.namespaced && namespace === undefined) return 'impossible'
    const objectName = { namespace: resource.namespaced ? namespace : undefined, name: owner.name }
    const found = yield* this.#read(resource, objectName)
    if (found === 'unknown') return 'unknown'
    if (found === 'gone' || found.metadata.uid !== owner.uid) {
      if (found !== 'gone' && ownerRecord !== undefined) ownerRecord.hasNamesake = true
      ownerRecord?.absentIdentities.add(identityOf(owner, objectName.namespace))
      return 'gone'
    }
    ownersRead.set(owner.uid, found)
    const { deletionTimestamp, finalizers } = found.metadata
    return deletionTimestamp !== undefined && finalizers?.includes(foregroundFinalizer) === true ? 'waiting' : 'solid'
  }
}

const deletesDependents = ({ metadata }: ApiObject): boolean =>
  metadata.finalizers?.includes(foregroundFinalizer) === true

const identityOf = ({ apiVersion, kind, name, uid }: OwnerReference, namespace = ''): string =>
  JSON.stringify([apiVersion, kind, namespace, name, uid])
