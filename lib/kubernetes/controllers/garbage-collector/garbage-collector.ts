// Garbage collector: deletes what belongs to nobody any more, and carries out foreground deletion and orphaning.
//
// It follows what is tied to something else, of every kind the API serves, and every deletion; other owners it asks for. Guarantee: nothing is deleted because of a cache: an owner counts as gone
// only after its deletion was seen or a live read said so (NotFound, or another uid), for references of that kind, apiVersion,
// namespace, name and uid only. A deletion is of the object whose owners were looked at, as it was then.
//
// A kind that cannot be read holds up nothing but its own objects and their dependents. Only an owner that orphans its dependents, or waits for
// them, first gives new kinds a moment to be listed: its dependents may be among them.

import type { Flow } from '../../../runtime/actor/index.js'
import { groupResource, type Informer, type ObjectName, type Recorder, type Resource, resources } from '../../client/index.js'
import { type ApiObject, apiVersionOf, type OwnerReference, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { discover, isCollectable, isGone } from '../discovery.js'
import {
  type Due,
  type Family,
  foregroundFinalizer,
  type GraphNode,
  judge,
  means,
  OwnerGraph,
  type OwnerState,
  type OwnerVerdict,
  orphanFinalizer
} from './owner-graph.js'

/** An owner that goes is noticed by what it owned, but for a node: its lease is always there. */
const wants = ({ kind, metadata }: ApiObject, deleted: boolean): boolean => {
  if (deleted) return kind === 'Node'
  if (metadata.finalizers?.some(name => name === foregroundFinalizer || name === orphanFinalizer) === true) return true
  return kind !== 'Lease' && (metadata.ownerReferences ?? []).length > 0
}

/** Somebody names an owner that is gone already, or never was there; or one that nobody watches yet, since it is tied to nothing itself. */
function isUrgent(objects: Iterable<ApiObject>): boolean {
  const there = new Set<string>()
  const named = new Set<string>()
  for (const { metadata } of objects) {
    there.add(metadata.uid ?? '')
    for (const { uid } of metadata.ownerReferences ?? []) named.add(uid)
  }
  return [...named].some(uid => !there.has(uid))
}

export const garbageCollector: ControllerDefinition = {
  name: 'garbage-collector',
  interests: [
    // Owners of most of what there is: their deletion is noticed from the start.
    { resource: resources.deployments, wants },
    { resource: resources.replicaSets, wants },
    { resource: resources.services, wants },
    { resource: resources.nodes, wants },
    { resource: 'discovered', wants }
  ],
  needs: [],
  startDelayMs: 3_000,
  isUrgent,
  start: scope => new GarbageCollector(scope)
}

const discoverEveryMs = 30_000 // As upstream; CRDs that come and go are noticed at once.
const removalsMax = 10 // Attempts on an object that keeps changing, before backing off.
// How long a new kind that gives no answer is waited for. A dependent that is missed would be deleted instead of orphaned, so orphaning waits
// until the manager would have lost its Lease if nothing answered. In the foreground it would only go later than its owner.
const listWaitMs = { orphan: 15_000, foreground: 4_000 }
const refusalsMax = 3 // A kind whose list was refused so often is not waited for.
const listPollMs = 20
const crdGroup = 'apiextensions.k8s.io'

class GarbageCollector {
  readonly #scope: ControllerScope
  readonly #graph = new OwnerGraph()
  readonly #informers = new Map<string, Informer<ApiObject>>()
  readonly #unlisted = new Map<Informer<ApiObject>, number>() // With the time at which each began.
  readonly #probed = new Set<string>() // Kinds that cannot be followed, of which an object is being read.
  readonly #recorder: Recorder
  readonly #queue
  readonly #discovery

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('garbage-collector-controller')
    this.#discovery = scope.loop({ workers: 1, reconcile: () => this.#discover() })
    this.#queue = scope.loop({
      workers: 20, // As --concurrent-gc-syncs.
      reconcile: key => (key.startsWith('orphan/') ? this.#orphan(key.slice('orphan/'.length)) : this.#examine(key))
    })
    this.#discovery.add('')
  }

  // The kinds ---------------------------------------------------------------------------------------

  *#discover(): Flow<Reconciled> {
    const discovery = yield* discover(this.#scope.client)
    this.#scope.kinds.learn(discovery)
    this.#discovery.addAfter('', discoverEveryMs, 'real')
    const served = new Map(discovery.resources.filter(isCollectable).map(resource => [groupResource(resource), resource]))
    for (const [name, informer] of [...this.#informers]) {
      if (!isGone(discovery, informer.resource)) continue
      this.#scope.release(informer)
      this.#informers.delete(name)
      this.#unlisted.delete(informer)
      for (const object of informer.store.values()) this.#due(this.#graph.gone(object.metadata.uid ?? ''))
      this.#due(this.#graph.doubted(name))
    }
    for (const [name, resource] of served) if (!this.#informers.has(name)) this.#follow(name, resource)
    const [failure] = discovery.failures
    return failure === undefined ? 'done' : { heldUp: `cannot discover ${failure.text}` }
  }

  #follow(name: string, resource: Resource): void {
    const isDefinition = resource.group === crdGroup // Each brings a kind.
    const informer = this.#scope.optionalInformer({ resource, metadataOnly: true, tiedOnly: !isDefinition })
    this.#unlisted.set(informer, this.#scope.ctx.nowMs)
    this.#informers.set(name, informer)
    informer.addHandler({
      add: object => this.#due(this.#graph.observed(object, resource)),
      update: (_, object) => this.#due(this.#graph.observed(object, resource)),
      delete: ({ metadata: { uid = '', name: called = '', namespace } }, isTold) => {
        const owner = { apiVersion: apiVersionOf(resource), kind: resource.kind, name: called, uid }
        this.#due(this.#graph.gone(uid, isTold ? identityOf(owner, namespace) : undefined))
      },
      listed: () => this.#due(this.#graph.doubted(name))
    })
    if (!isDefinition) return
    const again = (): void => this.#discovery.addAfter('', 100, 'real')
    informer.addHandler({ add: (_, initial) => (initial ? undefined : again()), update: again, delete: again })
  }

  /** Whether some dependents may not be known yet, but will be in a moment. If so, the work of that key is queued again. */
  #waitsForLists(key: string, waitMs = listWaitMs.foreground): boolean {
    for (const informer of this.#unlisted.keys()) {
      const { synced, failure } = informer
      if (synced || (failure !== undefined && failure.error.code !== 0 && failure.count >= refusalsMax)) this.#unlisted.delete(informer)
    }
    const waits = [...this.#unlisted.values()].some(beganMs => this.#scope.ctx.nowMs < beganMs + waitMs)
    if (waits) this.#queue.addAfter(key, listPollMs, 'real')
    return waits
  }

  #due({ examine, orphan, misplaced }: Due): void {
    for (const uid of examine) this.#queue.add(uid)
    for (const uid of orphan) this.#queue.add(`orphan/${uid}`)
    for (const { dependent, reference } of misplaced) {
      const { resource, namespace = '', name, uid } = dependent
      const { apiVersion, kind, name: owner, uid: ownerUid } = reference
      const about = { apiVersion: apiVersionOf(resource), kind: resource.kind, ...(namespace === '' ? {} : { namespace }), name, uid }
      const told = `[${apiVersion}/${kind}, namespace: ${namespace}, name: ${owner}, uid: ${ownerUid}]`
      const message = `ownerRef ${told} does not exist in namespace ${JSON.stringify(namespace)}`
      this.#recorder.event(about, 'Warning', 'OwnerRefInvalidNamespace', message)
    }
  }

  // One object --------------------------------------------------------------------------------------

  *#examine(uid: string): Flow<Reconciled> {
    const node = this.#graph.get(uid)
    if (node === undefined || (node.beingDeleted && !node.deletesDependents)) return 'done'
    if (node.deletesDependents ? this.#waitsForLists(uid) : yield* this.#isOwned(node)) return 'done'
    const live = yield* this.#live(node)
    if (live === 'unknown') return 'retry'
    if (live === 'gone') return 'done'
    if (node.deletesDependents) return yield* this.#finishForeground(node, live)
    const states: OwnerState[] = []
    let outcome: Reconciled = 'done'
    for (const owner of live.metadata.ownerReferences ?? []) {
      const state = yield* this.#stateOf(owner, live.metadata.namespace)
      if (state === 'unknown') return 'retry'
      if (state === 'impossible') return 'done'
      states.push(state)
      // Nobody tells of the end of an owner that is not known: it is looked for again, until it is.
      if (state !== 'gone' && this.#graph.get(owner.uid) === undefined) outcome = 'retry'
    }
    // Whether it goes in the foreground depends on its own dependents.
    if (states.includes('waiting') && this.#waitsForLists(uid)) return 'done'
    const verdict = judge(live, states, this.#graph.dependentsOf(uid).length > 0)
    switch (verdict.action) {
      case 'keep':
        return outcome
      case 'release':
        return (yield* this.#patch(node, live, { ownerReferences: verdict.owners })) === 'unknown' ? 'retry' : outcome
      case 'delete':
        return yield* this.#remove(node, live, verdict)
    }
  }

  /** Every owner is known as the references say, and not waiting: should one be gone, its deletion is still to be told. */
  *#isOwned(node: GraphNode): Flow<boolean> {
    for (const reference of node.owners) {
      if (this.#graph.get(reference.uid) === undefined && (yield* this.#stateOf(reference, node.namespace)) !== 'solid') return false
      const owner = this.#graph.get(reference.uid)
      if (owner === undefined || owner.deletesDependents || !means(reference, node, owner)) return false
    }
    return true
  }

  /** Only while it has the owners that were looked at: somebody may give it one that lives. */
  *#remove(node: GraphNode, judged: ApiObject, { propagationPolicy }: OwnerVerdict): Flow<Reconciled> {
    let live: ApiObject | 'gone' | 'unknown' = judged
    let owners = judged.metadata.ownerReferences ?? []
    // Two that wait for each other would wait for ever: the dependent does not block any more.
    const isCircle = propagationPolicy === 'Foreground' && this.#graph.dependentsOf(node.uid).some(one => one.deletesDependents)
    if (isCircle && owners.some(({ blockOwnerDeletion }) => blockOwnerDeletion === true)) {
      owners = owners.map(owner => ({ ...owner, blockOwnerDeletion: false }))
      live = yield* this.#patch(node, live, { ownerReferences: owners })
    }
    for (let tries = 0; tries < removalsMax; tries++) {
      if (live === 'gone') return 'done'
      if (live === 'unknown' || !semanticEqual(live.metadata.ownerReferences, owners)) return 'retry'
      const { uid = '', resourceVersion = '' } = live.metadata
      const deletion = { preconditions: { uid, resourceVersion }, propagationPolicy }
      const result = yield* this.#scope.client.delete(node.resource, node, deletion)
      if (result.ok || result.error.reason === 'NotFound') return 'done'
      if (result.error.reason !== 'Conflict') return 'retry'
      live = yield* this.#live(node)
    }
    return 'retry'
  }

  *#finishForeground(node: GraphNode, live: ApiObject): Flow<Reconciled> {
    const blocking = this.#graph.blockingDependentsOf(node.uid)
    if (blocking.length === 0) return yield* this.#removeFinalizer(node, live, foregroundFinalizer)
    for (const dependent of blocking) if (!dependent.deletesDependents) this.#queue.add(dependent.uid)
    return 'done'
  }

  *#orphan(uid: string): Flow<Reconciled> {
    const owner = this.#graph.get(uid)
    if (owner === undefined || !owner.orphansDependents || this.#waitsForLists(`orphan/${uid}`, listWaitMs.orphan)) return 'done'
    for (const dependent of this.#graph.dependentsOf(uid)) {
      const live = yield* this.#live(dependent)
      if (live === 'unknown') return 'retry'
      if (live === 'gone') continue
      const ownerReferences = (live.metadata.ownerReferences ?? []).filter(reference => reference.uid !== uid)
      if ((yield* this.#patch(dependent, live, { ownerReferences })) === 'unknown') return 'retry'
    }
    const live = yield* this.#live(owner)
    if (live === 'unknown') return 'retry'
    return live === 'gone' ? 'done' : yield* this.#removeFinalizer(owner, live, orphanFinalizer)
  }

  *#removeFinalizer(node: GraphNode, live: ApiObject, finalizer: string): Flow<Reconciled> {
    const finalizers = live.metadata.finalizers ?? []
    if (!finalizers.includes(finalizer)) return 'done'
    const patched = yield* this.#patch(node, live, { finalizers: finalizers.filter(name => name !== finalizer) })
    return patched === 'unknown' ? 'retry' : 'done'
  }

  // A merge patch, since custom resources know no other, with the revision that was read: lists are replaced as a whole.
  *#patch(
    node: GraphNode,
    live: ApiObject,
    change: { ownerReferences?: readonly OwnerReference[]; finalizers?: readonly string[] }
  ): Flow<ApiObject | 'gone' | 'unknown'> {
    const { uid, resourceVersion } = live.metadata
    const result = yield* this.#scope.client.patch(node.resource, node, { metadata: { uid, resourceVersion, ...change } })
    if (result.ok) return result.value
    return result.error.reason === 'NotFound' ? 'gone' : 'unknown'
  }

  // What is there, live -------------------------------------------------------------------------------

  *#live(node: GraphNode): Flow<ApiObject | 'gone' | 'unknown'> {
    const found = yield* this.#read(node.resource, node)
    return typeof found === 'string' || found.metadata.uid === node.uid ? found : 'gone'
  }

  /** Reads of a kind that cannot be followed may hang, too. They go one at a time, so that they never occupy all workers. */
  *#read(resource: Resource, at: ObjectName): Flow<ApiObject | 'gone' | 'unknown'> {
    const name = groupResource(resource)
    const informer = this.#informers.get(name)
    const isProbe = informer !== undefined && (!informer.synced || informer.failure !== undefined)
    if (isProbe && this.#probed.has(name)) return 'unknown'
    if (isProbe) this.#probed.add(name)
    const result = yield* this.#scope.client.get(resource, at)
    if (isProbe) this.#probed.delete(name)
    if (result.ok) return result.value
    return result.error.reason === 'NotFound' ? 'gone' : 'unknown'
  }

  /** `impossible`: an object of no namespace cannot have an owner in one, and is kept (upstream does not try again either). */
  *#stateOf(owner: OwnerReference, namespace: string | undefined): Flow<OwnerState | 'unknown' | 'impossible'> {
    const family = this.#graph.familyOf(owner.uid)
    // Known to be gone, even if its kind went with it.
    if (family?.absent.has(identityOf(owner, undefined)) || family?.absent.has(identityOf(owner, namespace))) return 'gone'
    const resource = yield* this.#scope.kinds.find(owner.apiVersion, owner.kind)
    // A kind that is not served is no proof that its object is gone.
    if (resource === undefined) return 'unknown'
    if (resource.namespaced && namespace === undefined) return 'impossible'
    const at = { namespace: resource.namespaced ? namespace : undefined, name: owner.name }
    const found = yield* this.#read(resource, at)
    if (found === 'unknown') return 'unknown'
    if (found === 'gone' || found.metadata.uid !== owner.uid) {
      // First the look elsewhere: once the owner counts as absent, other workers delete its dependents without an event.
      if (family !== undefined && resource.namespaced) yield* this.#lookElsewhere(owner, resource, family)
      const latest = this.#graph.familyOf(owner.uid)
      if (latest !== family && latest?.isOver === false) return 'unknown' // A list came between, and the look did not count.
      family?.absent.add(identityOf(owner, at.namespace))
      return 'gone'
    }
    const { deletionTimestamp, finalizers } = found.metadata
    if (deletionTimestamp !== undefined && finalizers?.includes(foregroundFinalizer) === true) return 'waiting'
    if (family !== undefined && this.#informers.has(groupResource(resource))) this.#due(this.#graph.found(found, resource, family))
    return 'solid'
  }

  /** An owner that is not where it should be may be in another namespace: then its dependents are told. */
  *#lookElsewhere({ uid, name }: OwnerReference, resource: Resource, family: Family): Flow<void> {
    if (family.isOver || this.#graph.familyOf(uid) !== family || this.#graph.get(uid) !== undefined) return
    const named = yield* this.#scope.client.list(resource, { fieldSelector: `metadata.name=${name}`, heads: true })
    const owner = named.ok ? named.value.items.find(({ metadata }) => metadata.uid === uid) : undefined
    if (owner !== undefined) this.#due(this.#graph.found(owner, resource, family))
  }
}

const identityOf = ({ apiVersion, kind, name, uid }: OwnerReference, namespace = ''): string =>
  JSON.stringify([apiVersion, kind, namespace, name, uid])
