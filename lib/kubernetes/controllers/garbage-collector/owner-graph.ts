// `OwnerGraph` holds the ownership relations that the garbage collector's informers report. It performs no I/O.
//
// Owners are indexed by UID. A reference matches an owner only if the kind, apiVersion and name also match, and the
// owner is cluster-scoped or in the dependent's namespace (upstream's garbagecollector/graph_builder.go). Every change
// to the graph returns the objects to process:
// - `examine` lists objects whose owner may be gone or mismatched, or whose foreground deletion may be complete.
// - `orphan` lists owners whose dependents must be orphaned.
//
// The graph may be stale, so the collector verifies each deletion with a live read.

import type { Resource } from '../../client/index.js'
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
  /**
   * Whether the object is being deleted in the foreground, in which case it remains until its blocking dependents are
   * gone.
   */
  readonly deletesDependents: boolean
  readonly orphansDependents: boolean
}

/** A reference to an owner that is in another namespace. */
export interface CrossNamespaceReference {
  readonly dependent: GraphNode
  readonly reference: OwnerReference
}

export interface CollectorWork {
  readonly examine: readonly string[]
  readonly orphan: readonly string[]
  readonly crossNamespace: readonly CrossNamespaceReference[]
}

const noWork: CollectorWork = { examine: [], orphan: [], crossNamespace: [] }

/** Tracks all dependents that reference the same owner UID. */
export interface OwnerRecord {
  readonly dependents: Set<string> // The UIDs of the dependents.
  /**
   * The identities (apiVersion, kind, namespace, name and UID) under which the owner is known not to exist, now or in
   * the future.
   */
  readonly absentIdentities: Set<string>
  /** Whether the owner's deletion was observed. */
  isOwnerDeleted: boolean
  /** Set if a live read found an object with the owner's name and another UID. */
  hasNamesake?: true
}

export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>()
  /** Keyed by the owner's UID. The owner itself does not have to be in the graph. */
  readonly #ownerRecords = new Map<string, OwnerRecord>()

  get size(): number {
    return this.#nodes.size
  }

  get(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid)
  }

  dependentsOf(uid: string): GraphNode[] {
    return [...(this.#ownerRecords.get(uid)?.dependents ?? [])].map(
      dependent => this.#nodes.get(dependent) as GraphNode
    )
  }

  /** Returns the dependents that block the foreground deletion of this object. */
  blockingDependentsOf(uid: string): GraphNode[] {
    return this.dependentsOf(uid).filter(({ owners }) =>
      owners.some(owner => owner.uid === uid && owner.blockOwnerDeletion === true)
    )
  }

  ownerRecordOf(uid: string): OwnerRecord | undefined {
    return this.#ownerRecords.get(uid)
  }

  observe(object: ApiObject, resource: Resource): CollectorWork {
    const node = toGraphNode(object, resource)
    const old = this.#nodes.get(node.uid)
    if (old !== undefined && isSameNode(old, node)) return noWork
    this.#nodes.set(node.uid, node)
    const examine = new Set<string>()
    const crossNamespace: CrossNamespaceReference[] = []
    for (const { uid } of old?.owners ?? []) {
      if (node.owners.some(owner => owner.uid === uid && owner.blockOwnerDeletion === true)) continue
      if (!node.owners.some(owner => owner.uid === uid)) this.#removeDependent(uid, node.uid)
      // This dependent may no longer block the owner's foreground deletion.
      if (this.#nodes.get(uid)?.deletesDependents === true) examine.add(uid)
    }
    for (const reference of node.owners) {
      if (old?.owners.some(oldReference => hasSameCoordinates(oldReference, reference)) === true) continue
      const ownerRecord = this.#ownerRecords.getOrInsertComputed(reference.uid, () => ({
        dependents: new Set(),
        absentIdentities: new Set(),
        isOwnerDeleted: false
      }))
      ownerRecord.dependents.add(node.uid)
      // An owner that is not in the graph may have been deleted long ago. An owner in foreground deletion requires this
      // dependent to be deleted too.
      const owner = this.#nodes.get(reference.uid)
      if (owner === undefined || owner.deletesDependents || !referenceMatchesOwner(reference, node, owner))
        examine.add(node.uid)
      if (owner !== undefined && isInOtherNamespace(owner, node)) crossNamespace.push({ dependent: node, reference })
    }
    if (old === undefined) this.#checkExistingDependents(node, examine, crossNamespace)
    const orphan = node.orphansDependents && old?.orphansDependents !== true ? [node.uid] : []
    if (node.deletesDependents && old?.deletesDependents !== true) {
      for (const dependent of this.#ownerRecords.get(node.uid)?.dependents ?? []) examine.add(dependent)
      examine.add(node.uid)
    }
    return { examine: [...examine], orphan, crossNamespace }
  }

  /** Removes an object from the graph. `identity` is passed if its deletion was observed. */
  remove(uid: string, identity?: string): CollectorWork {
    const node = this.#nodes.get(uid)
    const ownerRecord = this.#ownerRecords.get(uid)
    this.#nodes.delete(uid)
    if (ownerRecord !== undefined && identity !== undefined) {
      ownerRecord.absentIdentities.add(identity)
      ownerRecord.isOwnerDeleted = true
    }
    const examine = new Set<string>(ownerRecord?.dependents)
    for (const owner of node?.owners ?? noOwners) {
      this.#removeDependent(owner.uid, uid)
      if (this.#nodes.get(owner.uid)?.deletesDependents === true) examine.add(owner.uid)
    }
    return { examine: [...examine], orphan: [], crossNamespace: [] }
  }

  /** Checks whether the references of dependents that entered the graph before this owner actually match it. */
  #checkExistingDependents(owner: GraphNode, examine: Set<string>, crossNamespace: CrossNamespaceReference[]): void {
    for (const dependent of this.dependentsOf(owner.uid)) {
      const references = dependent.owners.filter(({ uid }) => uid === owner.uid)
      if (references.every(reference => referenceMatchesOwner(reference, dependent, owner))) continue
      examine.add(dependent.uid)
      const [reference] = references
      if (reference !== undefined && isInOtherNamespace(owner, dependent)) crossNamespace.push({ dependent, reference })
    }
  }

  #removeDependent(owner: string, dependent: string): void {
    const ownerRecord = this.#ownerRecords.get(owner)
    if (ownerRecord?.dependents.delete(dependent) !== true || ownerRecord.dependents.size > 0) return
    this.#ownerRecords.delete(owner)
  }
}

function toGraphNode({ metadata }: ApiObject, resource: Resource): GraphNode {
  const beingDeleted = metadata.deletionTimestamp !== undefined
  const hasFinalizer = (finalizer: string): boolean => metadata.finalizers?.includes(finalizer) === true
  return {
    uid: metadata.uid ?? '',
    resource,
    namespace: metadata.namespace,
    name: metadata.name ?? '',
    owners: metadata.ownerReferences ?? noOwners,
    beingDeleted,
    deletesDependents: beingDeleted && hasFinalizer(foregroundFinalizer),
    orphansDependents: beingDeleted && hasFinalizer(orphanFinalizer)
  }
}

const noOwners: readonly OwnerReference[] = []

/**
 * Returns whether two versions of an object are equivalent for the graph. Names and namespaces are not compared,
 * because they never change for a UID.
 */
const isSameNode = (first: GraphNode, second: GraphNode): boolean =>
  first.resource === second.resource &&
  first.beingDeleted === second.beingDeleted &&
  first.deletesDependents === second.deletesDependents &&
  first.orphansDependents === second.orphansDependents &&
  first.owners.length === second.owners.length &&
  first.owners.every((owner, index) => {
    const counterpart = second.owners[index] as OwnerReference
    return hasSameCoordinates(owner, counterpart) && owner.blockOwnerDeletion === counterpart.blockOwnerDeletion
  })

const hasSameCoordinates = (first: OwnerReference, second: OwnerReference): boolean =>
  first.uid === second.uid &&
  first.name === second.name &&
  first.kind === second.kind &&
  first.apiVersion === second.apiVersion

const isInOtherNamespace = (owner: GraphNode, dependent: GraphNode): boolean =>
  owner.namespace !== undefined && owner.namespace !== dependent.namespace

/**
 * Returns whether the dependent's reference exactly matches the owner. A reference that does not match may still be
 * valid if it uses another API version.
 */
export const referenceMatchesOwner = (reference: OwnerReference, dependent: GraphNode, owner: GraphNode): boolean =>
  reference.uid === owner.uid &&
  reference.name === owner.name &&
  reference.kind === owner.resource.kind &&
  reference.apiVersion === apiVersionOf(owner.resource) &&
  !isInOtherNamespace(owner, dependent)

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
export function decideByOwners(object: ApiObject, states: readonly OwnerState[], hasDependents: boolean): OwnerVerdict {
  const owners = object.metadata.ownerReferences ?? []
  const finalizers = object.metadata.finalizers ?? []
  if (owners.length === 0 || states.every(state => state === 'solid'))
    return { action: 'keep', owners, propagationPolicy: 'Background' }
  const solid = owners.filter((_, index) => states[index] === 'solid')
  if (solid.length > 0) return { action: 'release', owners: solid, propagationPolicy: 'Background' }
  // Foreground deletion cascades. An owner is waiting for this object, so this object must wait for its own dependents.
  if (states.includes('waiting') && hasDependents) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  if (finalizers.includes(orphanFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Orphan' }
  if (finalizers.includes(foregroundFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  return { action: 'delete', owners, propagationPolicy: 'Background' }
}
