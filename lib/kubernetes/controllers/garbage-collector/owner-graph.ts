// `OwnerGraph` holds the ownership relations that the garbage collector's informers report. It performs no I/O.
//
// Owners are indexed by UID. A reference matches an owner only if the kind, apiVersion and name also match, and the
// owner is cluster-scoped or in the dependent's namespace (upstream's garbagecollector/graph_builder.go). Every change
// to the graph returns the objects to process:
// - `examine` lists objects whose owner may be gone or mismatched, or whose foreground deletion may be complete.
// - `orphan` lists owners whose dependents must be orphaned.
//
// The graph may be stale, so the collector verifies each deletion with a live read.
//
// The informers report all deletions, but otherwise only objects with owner references or finalizers. Any other owner
// enters the graph when a live read finds it (like upstream's virtual nodes), or when its informer reports that it lost
// those references and finalizers. It stays in the graph while it has dependents.
//
// Every owner in the graph either exists or has a delete event still to come. To guarantee this, `found` ignores a read
// that a delete event has overtaken, and `doubted` drops the owners whose deletion a relist may have hidden.

import { groupResource, type Resource } from '../../client/index.js'
import { type ApiObject, apiVersionOf, type OwnerReference } from '../../object/index.js'

export const foregroundFinalizer = 'foregroundDeletion'
export const orphanFinalizer = 'orphan'

export interface GraphNode {
  readonly uid: string
  readonly resource: Resource
  readonly namespace: string | undefined
  readonly name: string
  readonly owners: readonly OwnerReference[]
  readonly beingDeleted: boolean
  /** Whether the object is being deleted in the foreground, in which case it remains until its blocking dependents are gone. */
  readonly deletesDependents: boolean
  readonly orphansDependents: boolean
}

/** A reference to an owner that is in another namespace. */
export interface Misplaced {
  readonly dependent: GraphNode
  readonly reference: OwnerReference
}

export interface Due {
  readonly examine: readonly string[]
  readonly orphan: readonly string[]
  readonly misplaced: readonly Misplaced[]
}

const nothing: Due = { examine: [], orphan: [], misplaced: [] }

/**
 * Tracks all dependents that reference the same owner UID. The record is replaced with a new object whenever the
 * information about the owner becomes invalid, which lets a live read detect that its result is stale.
 */
export interface Family {
  readonly dependents: Set<string> // The UIDs of the dependents.
  /** The identities (apiVersion, kind, namespace, name and UID) under which the owner is known not to exist, now or in the future. */
  readonly absent: Set<string>
  /** Whether the owner's deletion was observed. */
  readonly isOver: boolean
}

export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>()
  readonly #families = new Map<string, Family>() // Keyed by the owner's UID. The owner itself does not have to be in the graph.

  get size(): number {
    return this.#nodes.size
  }

  get(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid)
  }

  dependentsOf(uid: string): GraphNode[] {
    return [...(this.#families.get(uid)?.dependents ?? [])].map(dependent => this.#nodes.get(dependent) as GraphNode)
  }

  /** Returns the dependents that block the foreground deletion of this object. */
  blockingDependentsOf(uid: string): GraphNode[] {
    return this.dependentsOf(uid).filter(({ owners }) => owners.some(owner => owner.uid === uid && owner.blockOwnerDeletion === true))
  }

  familyOf(uid: string): Family | undefined {
    return this.#families.get(uid)
  }

  observed(object: ApiObject, resource: Resource): Due {
    const node = nodeOf(object, resource)
    const old = this.#nodes.get(node.uid)
    if (old === undefined ? isPlain(node) && !this.#families.has(node.uid) : isSame(old, node)) return nothing
    this.#nodes.set(node.uid, node)
    const examine = new Set<string>()
    const misplaced: Misplaced[] = []
    for (const { uid } of old?.owners ?? []) {
      if (node.owners.some(owner => owner.uid === uid && owner.blockOwnerDeletion === true)) continue
      if (!node.owners.some(owner => owner.uid === uid)) this.#disown(uid, node.uid)
      // This dependent may no longer block the owner's foreground deletion.
      if (this.#nodes.get(uid)?.deletesDependents === true) examine.add(uid)
    }
    for (const reference of node.owners) {
      if (old?.owners.some(known => hasSameCoordinates(known, reference)) === true) continue
      const family = this.#families.get(reference.uid)
      if (family === undefined) this.#families.set(reference.uid, { dependents: new Set([node.uid]), absent: new Set(), isOver: false })
      else family.dependents.add(node.uid)
      // An owner that is not in the graph may have been deleted long ago. An owner in foreground deletion requires this
      // dependent to be deleted too.
      const owner = this.#nodes.get(reference.uid)
      if (owner === undefined || owner.deletesDependents || !means(reference, node, owner)) examine.add(node.uid)
      if (owner !== undefined && isElsewhere(owner, node)) misplaced.push({ dependent: node, reference })
    }
    if (old === undefined) this.#recognise(node, examine, misplaced)
    const orphan = node.orphansDependents && old?.orphansDependents !== true ? [node.uid] : []
    if (node.deletesDependents && old?.deletesDependents !== true) {
      for (const dependent of this.#families.get(node.uid)?.dependents ?? []) examine.add(dependent)
      examine.add(node.uid)
    }
    this.#forgetPlain(node.uid)
    return { examine: [...examine], orphan, misplaced }
  }

  /**
   * Adds an owner that a live read found. `family` is the owner's record from before the read. If it has been replaced
   * since, the read is stale and is ignored.
   */
  found({ metadata }: ApiObject, resource: Resource, family: Family): Due {
    const { uid = '', name = '', namespace } = metadata
    if (this.#families.get(uid) !== family || this.#nodes.has(uid)) return nothing
    // The owner's own references and deletion state are left empty, because only its informer may set them.
    const owner = { uid, resource, namespace, name, owners: none, beingDeleted: false, deletesDependents: false, orphansDependents: false }
    this.#nodes.set(uid, owner)
    const examine = new Set<string>()
    const misplaced: Misplaced[] = []
    this.#recognise(owner, examine, misplaced)
    return { examine: [...examine], orphan: [], misplaced }
  }

  /**
   * Called when a resource is relisted or no longer watched. Drops its owners that the informer does not track, because
   * they may have been deleted without an event.
   */
  doubted(name: string): Due {
    const examine = new Set<string>()
    for (const [uid, family] of this.#families) {
      const owner = this.#nodes.get(uid)
      if (owner !== undefined && (!isPlain(owner) || groupResource(owner.resource) !== name)) continue
      this.#nodes.delete(uid)
      this.#families.set(uid, { ...family })
      for (const dependent of family.dependents) examine.add(dependent)
    }
    return { examine: [...examine], orphan: [], misplaced: [] }
  }

  /**
   * Removes an object from the graph. `identity` is passed if its deletion was observed. Otherwise the object may still
   * exist, and may only have lost its owner references and finalizers.
   */
  gone(uid: string, identity?: string): Due {
    const node = this.#nodes.get(uid)
    const family = this.#families.get(uid)
    this.#nodes.delete(uid)
    if (family !== undefined) {
      if (identity !== undefined) family.absent.add(identity)
      this.#families.set(uid, { ...family, isOver: family.isOver || identity !== undefined })
    }
    const examine = new Set<string>(family?.dependents)
    for (const owner of node?.owners ?? none) {
      this.#disown(owner.uid, uid)
      if (this.#nodes.get(owner.uid)?.deletesDependents === true) examine.add(owner.uid)
    }
    return { examine: [...examine], orphan: [], misplaced: [] }
  }

  /** Checks whether the references of dependents that entered the graph before this owner actually match it. */
  #recognise(owner: GraphNode, examine: Set<string>, misplaced: Misplaced[]): void {
    for (const dependent of this.dependentsOf(owner.uid)) {
      const references = dependent.owners.filter(({ uid }) => uid === owner.uid)
      if (references.every(reference => means(reference, dependent, owner))) continue
      examine.add(dependent.uid)
      const [reference] = references
      if (reference !== undefined && isElsewhere(owner, dependent)) misplaced.push({ dependent, reference })
    }
  }

  #disown(owner: string, dependent: string): void {
    const family = this.#families.get(owner)
    if (family?.dependents.delete(dependent) !== true || family.dependents.size > 0) return
    this.#families.delete(owner)
    this.#forgetPlain(owner)
  }

  /** Removes a node that has neither owners nor dependents, unless it is being deleted. */
  #forgetPlain(uid: string): void {
    const node = this.#nodes.get(uid)
    if (node !== undefined && isPlain(node) && !this.#families.has(uid)) this.#nodes.delete(uid)
  }
}

function nodeOf({ metadata }: ApiObject, resource: Resource): GraphNode {
  const beingDeleted = metadata.deletionTimestamp !== undefined
  const has = (finalizer: string): boolean => metadata.finalizers?.includes(finalizer) === true
  return {
    uid: metadata.uid ?? '',
    resource,
    namespace: metadata.namespace,
    name: metadata.name ?? '',
    owners: metadata.ownerReferences ?? none,
    beingDeleted,
    deletesDependents: beingDeleted && has(foregroundFinalizer),
    orphansDependents: beingDeleted && has(orphanFinalizer)
  }
}

const none: readonly OwnerReference[] = []

/** Returns whether the object has no owners and is not being deleted. Such an object matters only as an owner of others. */
const isPlain = ({ owners, beingDeleted }: GraphNode): boolean => owners.length === 0 && !beingDeleted

/**
 * Returns whether two versions of a node are equivalent for the graph. Names and namespaces are not compared, because
 * they never change for a UID.
 */
const isSame = (one: GraphNode, other: GraphNode): boolean =>
  one.resource === other.resource &&
  one.beingDeleted === other.beingDeleted &&
  one.deletesDependents === other.deletesDependents &&
  one.orphansDependents === other.orphansDependents &&
  one.owners.length === other.owners.length &&
  one.owners.every((owner, at) => {
    const twin = other.owners[at] as OwnerReference
    return hasSameCoordinates(owner, twin) && owner.blockOwnerDeletion === twin.blockOwnerDeletion
  })

const hasSameCoordinates = (one: OwnerReference, other: OwnerReference): boolean =>
  one.uid === other.uid && one.name === other.name && one.kind === other.kind && one.apiVersion === other.apiVersion

const isElsewhere = (owner: GraphNode, dependent: GraphNode): boolean =>
  owner.namespace !== undefined && owner.namespace !== dependent.namespace

/**
 * Returns whether the dependent's reference exactly matches the owner. A reference that does not match may still be
 * valid if it uses another API version.
 */
export const means = (reference: OwnerReference, dependent: GraphNode, owner: GraphNode): boolean =>
  reference.uid === owner.uid &&
  reference.name === owner.name &&
  reference.kind === owner.resource.kind &&
  reference.apiVersion === apiVersionOf(owner.resource) &&
  !isElsewhere(owner, dependent)

/**
 * The state of an owner according to a live read. As in upstream, a "solid" owner exists and keeps its dependents
 * alive, and a "waiting" owner is being deleted in the foreground.
 */
export type OwnerState = 'solid' | 'gone' | 'waiting'

export interface OwnerVerdict {
  readonly action: 'keep' | 'release' | 'delete'
  /** The owner references to keep when the action is "release". */
  readonly owners: readonly OwnerReference[]
  readonly propagationPolicy: 'Background' | 'Foreground' | 'Orphan'
}

/** Decides what to do with an object, given the state of each of its owners (upstream's attemptToDeleteItem). */
export function judge(object: ApiObject, states: readonly OwnerState[], hasDependents: boolean): OwnerVerdict {
  const owners = object.metadata.ownerReferences ?? []
  const finalizers = object.metadata.finalizers ?? []
  if (owners.length === 0 || states.every(state => state === 'solid')) return { action: 'keep', owners, propagationPolicy: 'Background' }
  const solid = owners.filter((_, index) => states[index] === 'solid')
  if (solid.length > 0) return { action: 'release', owners: solid, propagationPolicy: 'Background' }
  // Foreground deletion cascades. An owner is waiting for this object, so this object must wait for its own dependents.
  if (states.includes('waiting') && hasDependents) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  if (finalizers.includes(orphanFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Orphan' }
  if (finalizers.includes(foregroundFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  return { action: 'delete', owners, propagationPolicy: 'Background' }
}
