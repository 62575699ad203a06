// Strategy: what happens to any object before it is stored, in upstream's order (registry/rest BeforeCreate and BeforeUpdate).
//
// These functions change the object given, which the caller owns, and return its faults; an object with faults is not stored.
// Defaults are the caller's to apply first, as upstream's decoder does. Time, uid and chance are arguments.

import type { Random } from '../../runtime/std/index.js'
import type { Gates } from '../gates/index.js'
import {
  type ApiObject,
  carryOverMetadata,
  type FieldError,
  field,
  formatTime,
  generateName,
  pathSegmentFaults,
  subdomainName,
  validateMetadata,
  validateMetadataUpdate,
  validateNames
} from '../object/index.js'
import type { Scale } from './autoscaling/scale.js'
import { negativeFault } from './faults.js'
import type { Kind, Part } from './kind.js'
import { isStrictCidrFault } from './validation.js'

export interface Creation {
  readonly namespace: string // The request's namespace, or '' for cluster-scoped kinds.
  readonly nowMs: number // The cluster's clock.
  readonly uid: string
  readonly random: Random
}

/** Makes a decoded and defaulted object ready to be stored for the first time. Returns its faults. */
export function beforeCreate<T extends ApiObject>(kind: Kind<T>, object: T, creation: Creation): FieldError[] {
  const meta = object.metadata
  wipeSystemFields(object)
  delete meta.resourceVersion
  if (kind.namespaced) meta.namespace ??= creation.namespace
  meta.uid = creation.uid
  meta.creationTimestamp = formatTime(creation.nowMs)
  if (kind.generationChanged !== undefined) meta.generation = 1
  else if (meta.generation === 0) delete meta.generation // Any other stays, as upstream, where nobody counts.
  if (meta.generateName && !meta.name) meta.name = generateName(meta.generateName, creation.random)
  kind.stamp?.(object, creation.nowMs)
  kind.prepareForCreate(object)
  const { namespaced, gates } = kind
  const faults = [
    ...validateMetadata(meta, { namespaced, gates, nameFaults: (name, isPrefix) => kind.nameFaults(name, isPrefix, object) }),
    ...validateFinalizers(kind, meta.finalizers, undefined),
    ...kind.validate(object),
    ...(kind.validateNew?.(object) ?? [])
  ]
  // Kinds that take any name are told last that it must fit a path.
  return faults.length > 0 ? (kind.reported?.(faults) ?? faults) : validateNames(meta, pathSegmentFaults)
}

const setByServer = ['creationTimestamp', 'deletionGracePeriodSeconds', 'deletionTimestamp', 'selfLink', 'uid'] as const

/** What a client says of these in a new object is not even remembered as written by it. */
export function wipeSystemFields({ metadata }: ApiObject): void {
  for (const name of setByServer) if (name in metadata) delete metadata[name] // To delete what is not there is slow.
}

/** What an update is judged by, beside the two objects. */
export interface Judgement {
  /** The gates that are open, or that the old object uses. */
  readonly gates?: Gates
  /** Returns the old object in the form in which it is compared with the new one (`withSpellingOf`). */
  comparable<T extends ApiObject>(old: T, object: T): T
}

const literally: Judgement = { comparable: old => old }

/** Makes a decoded and defaulted object ready to replace `stored`. Returns its faults. `stored` is not changed, but may be shared. */
export function beforeUpdate<T extends ApiObject>(kind: Kind<T>, object: T, stored: T, { gates, comparable } = literally): FieldError[] {
  if (!kind.namespaced) delete object.metadata.namespace
  carryOverMetadata(object.metadata, stored.metadata)
  kind.prepareForUpdate(object, stored)
  const old = comparable(stored, object)
  bumpGeneration(kind, object, old)
  const faults = [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers),
    ...newFaults(kind, object, stored, gates),
    ...kind.validateUpdate(object, old)
  ]
  return kind.reported?.(faults) ?? faults
}

/** What is wrong with the object and was not before: rules grow stricter, and what they find stored must still be changed and deleted. */
function newFaults<T extends ApiObject>(kind: Kind<T>, object: T, old: T, gates: Gates | undefined): readonly FieldError[] {
  const faults = kind.validate(object, gates)
  if (faults.length === 0) return faults
  const before = new Set(kind.validate(old, gates).map(identityOf))
  return faults.filter(fault => !before.has(identityOf(fault)))
}

/** A CIDR that was stored before validation became strict may move to another place in its object. */
const identityOf = (fault: FieldError): string => (isStrictCidrFault(fault) ? fault.message : field.fieldErrorText(fault))

const standardFinalizers = ['kubernetes', 'orphan', 'foregroundDeletion']
const noFaults: readonly FieldError[] = []

/** A finalizer says whose it is, but for Kubernetes' own. */
function validateFinalizers(
  { anyFinalizer }: Pick<Kind, 'anyFinalizer'>,
  finalizers: readonly string[] | undefined,
  old: readonly string[] | undefined
): readonly FieldError[] {
  if (anyFinalizer === true || finalizers === undefined) return noFaults
  const before = new Set(old)
  return finalizers.flatMap((name, index) => {
    if (name.includes('/') || standardFinalizers.includes(name) || before.has(name)) return []
    return [field.invalid(`metadata.finalizers[${index}]`, name, 'name is neither a standard finalizer name nor is it fully qualified')]
  })
}

/** What to warn of, once an object is found right. `old`: undefined for a new object. */
export function warningsOf<T extends ApiObject>(kind: Kind<T>, object: T, old: T | undefined): readonly string[] {
  return kind.warnings?.(object, old) ?? noWarnings
}

const noWarnings: readonly string[] = []

/** The same for an update through `/status`. */
export function beforeStatusUpdate<T extends ApiObject>(kind: Kind<T>, object: T, old: T, nowMs: number): FieldError[] {
  carryOverMetadata(object.metadata, old.metadata)
  kind.prepareForStatusUpdate(object, old, nowMs)
  return [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...(kind.anyFinalizer ? noFaults : validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers)),
    ...kind.validateStatusUpdate(object, old)
  ]
}

/** The same for an update through a subresource that changes one part of the object. */
export function beforePartUpdate(kind: Kind, part: Part, object: ApiObject, stored: ApiObject, judgement = literally): FieldError[] {
  carryOverMetadata(object.metadata, stored.metadata)
  part.prepare(object, stored)
  const old = judgement.comparable(stored, object)
  bumpGeneration(kind, object, old)
  return [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers),
    ...newFaults(kind, object, stored, judgement.gates),
    ...(part.validate?.(object, old) ?? [])
  ]
}

function bumpGeneration<T extends ApiObject>(kind: Kind<T>, object: T, old: T): void {
  if (kind.generationChanged === undefined) return
  const generation = old.metadata.generation ?? 0
  if (kind.generationChanged(object, old)) object.metadata.generation = generation + 1
  else if (old.metadata.generation !== undefined) object.metadata.generation = generation
}

/** All selectable fields of an object. */
export function selectableFields<T extends ApiObject>(kind: Kind<T>, object: T): Record<string, string> {
  return {
    'metadata.name': object.metadata.name ?? '',
    'metadata.namespace': object.metadata.namespace ?? '',
    ...kind.fields(object)
  }
}

/** The object as autoscaling/v1 Scale; undefined for kinds that cannot be scaled. */
export function toScale<T extends ApiObject>(kind: Kind<T>, object: T): Scale | undefined {
  const { scale } = kind
  if (scale === undefined) return undefined
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata
  const metadata = Object.fromEntries(
    Object.entries({ name, namespace, uid, resourceVersion, creationTimestamp }).filter(([, value]) => value !== undefined)
  )
  return {
    apiVersion: 'autoscaling/v1',
    kind: 'Scale',
    metadata,
    spec: { replicas: scale.specReplicas(object) ?? 0 },
    status: { replicas: scale.statusReplicas(object), selector: scale.selector(object) }
  }
}

export function validateScale({ metadata, spec: { replicas = 0 } = {} }: Scale, gates: Gates): FieldError[] {
  const ofSpec = replicas < 0 ? [field.invalid('spec.replicas', replicas, negativeFault)] : []
  if (gates.has('ScaleMetadataUnchecked')) return ofSpec
  return [
    ...validateMetadata(metadata, { namespaced: true, nameFaults: subdomainName }),
    ...validateFinalizers({}, metadata.finalizers, undefined),
    ...ofSpec
  ]
}
