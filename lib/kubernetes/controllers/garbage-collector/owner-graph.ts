// OwnerGraph: who owns whom, as the garbage collector's informers tell it. Pure.
//
// An owner is known by its uid, and is the one a reference means only if kind, apiVersion, name and namespace are right too: objects
// can name owners of their own namespace and those of none (upstream's garbagecollector/graph_builder.go). Every change answers
// which objects have to be looked at: `examine` (is an owner gone? does a reference mean it? may a foreground deletion end?) and
// `orphan` (an owner that is to leave its dependents behind). The graph may be behind: what is deleted is verified live before.
//
// Informers tell of objects that are tied to something else, and of every deletion. An owner that is tied to nothing is known once a live read
// has found it (upstream's virtual nodes), or the informer has told that it is tied no more, for as long as it has dependents. Guarantee: an owner
// that is known is there, or its end is still to be told: an answer that was overtaken by such news is not taken (`found`), and what a list may have
// passed over is not known any more (`doubted`).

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
  /** Deleted in the foreground: it stays until its blocking dependents are gone. */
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

/** All that name the same uid as their owner. Another takes its place when what was known of that owner does not hold any more. */
export interface Family {
  readonly dependents: Set<string> // Uids.
  /** By which it was named, and which nobody has nor ever will have. */
  readonly absent: Set<string> // Identities.
  /** The owner's end was told. */
  readonly isOver: boolean
}

export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>()
  readonly #families = new Map<string, Family>() // By the owner's uid; the owner itself need not be known.

  get size(): number {
    return this.#nodes.size
  }

  get(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid)
  }

  dependentsOf(uid: string): GraphNode[] {
    return [...(this.#families.get(uid)?.dependents ?? [])].map(dependent => this.#nodes.get(dependent) as GraphNode)
  }

  /** Dependents that keep this object from being gone while it is deleted in the foreground. */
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
      if (this.#nodes.get(uid)?.deletesDependents === true) examine.add(uid) // It may not have to wait for this one any more.
    }
    for (const reference of node.owners) {
      if (old?.owners.some(known => hasSameCoordinates(known, reference)) === true) continue
      const family = this.#families.get(reference.uid)
      if (family === undefined) this.#families.set(reference.uid, { dependents: new Set([node.uid]), absent: new Set(), isOver: false })
      else family.dependents.add(node.uid)
      // An owner that is not known may be gone for long; one that is being deleted in the foreground takes this one along.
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

  /** A live read found that owner, asked when this was its family. */
  found({ metadata }: ApiObject, resource: Resource, family: Family): Due {
    const { uid = '', name = '', namespace } = metadata
    if (this.#families.get(uid) !== family || this.#nodes.has(uid)) return nothing
    // What ties it to others is for its informer to tell.
    const owner = { uid, resource, namespace, name, owners: none, beingDeleted: false, deletesDependents: false, orphansDependents: false }
    this.#nodes.set(uid, owner)
    const examine = new Set<string>()
    const misplaced: Misplaced[] = []
    this.#recognise(owner, examine, misplaced)
    return { examine: [...examine], orphan: [], misplaced }
  }

  /** The objects of a resource were listed, or are not followed any more: plain ones may have ended without a word. */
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

  /** `identity`: what it was, if its end was told. Without, it may only be tied to nothing any more. */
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

  /** Dependents that were known before their owner: do they mean this one? */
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

  /** What has neither owners nor dependents is of no interest. */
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

/** An owner, at most. */
const isPlain = ({ owners, beingDeleted }: GraphNode): boolean => owners.length === 0 && !beingDeleted

/** Whether the graph would be the same with either; names and namespaces of a uid never change. */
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

/** Whether that reference of that dependent is a right one to the owner of its uid. If not, it still may be: by another version. */
export const means = (reference: OwnerReference, dependent: GraphNode, owner: GraphNode): boolean =>
  reference.uid === owner.uid &&
  reference.name === owner.name &&
  reference.kind === owner.resource.kind &&
  reference.apiVersion === apiVersionOf(owner.resource) &&
  !isElsewhere(owner, dependent)

/** What has become of an owner, as a live read tells. */
export type OwnerState = 'solid' | 'gone' | 'waiting' // waiting: it is being deleted in the foreground.

export interface OwnerVerdict {
  readonly action: 'keep' | 'release' | 'delete'
  /** With `release`: the references that stay. */
  readonly owners: readonly OwnerReference[]
  readonly propagationPolicy: 'Background' | 'Foreground' | 'Orphan'
}

/** What to do with an object, given the state of each of its owners (upstream's attemptToDeleteItem). */
export function judge(object: ApiObject, states: readonly OwnerState[], hasDependents: boolean): OwnerVerdict {
  const owners = object.metadata.ownerReferences ?? []
  const finalizers = object.metadata.finalizers ?? []
  if (owners.length === 0 || states.every(state => state === 'solid')) return { action: 'keep', owners, propagationPolicy: 'Background' }
  const solid = owners.filter((_, index) => states[index] === 'solid')
  if (solid.length > 0) return { action: 'release', owners: solid, propagationPolicy: 'Background' }
  // An owner that waits for this one to go is waited for by its own dependents in turn.
  if (states.includes('waiting') && hasDependents) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  if (finalizers.includes(orphanFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Orphan' }
  if (finalizers.includes(foregroundFinalizer)) return { action: 'delete', owners, propagationPolicy: 'Foreground' }
  return { action: 'delete', owners, propagationPolicy: 'Background' }
}
