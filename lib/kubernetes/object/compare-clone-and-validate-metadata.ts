// Compares and clones JSON values, and validates the metadata that every object has.

import { setOwn } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { ApiObject, ObjectMeta, OwnerReference } from './api-object.js'
import { addError, at, child, type FieldError, forbidden, invalid, required, tooLong } from './field-errors.js'
import { validateLabels } from './label-selector.js'
import { annotationBytesMax, byteLength, labelName, qualifiedNameErrors } from './name-validation.js'
import { parseTime } from './timestamp.js'

export const immutableMessage = 'field is immutable'
const emptyMessage = 'must not be empty'

/** Equality of JSON values. A property whose value is undefined counts as absent. */
export function deepEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((item, index) => deepEqual(item, b[index]))
  if (Array.isArray(b)) return false
  const left = a as Record<string, unknown>
  const right = b as Record<string, unknown>
  for (const name of Object.keys(left)) {
    if (left[name] !== undefined && !(Object.hasOwn(right, name) && deepEqual(left[name], right[name]))) return false
  }
  return Object.keys(right).every(
    name => right[name] === undefined || (Object.hasOwn(left, name) && left[name] !== undefined)
  )
}

/** A deep copy of JSON, several times faster than structuredClone. `__proto__` stays an ordinary property. */
export function cloneJson<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(cloneJson) as T
  const copy: Record<string, unknown> = {}
  for (const name in value) {
    const item = value[name]
    setOwn(copy, name, typeof item === 'object' ? cloneJson(item) : item)
  }
  return copy as T
}

/**
 * Replaces all properties of `object` with those of `source`. `Object.assign` would turn a property named `__proto__`
 * into the prototype.
 */
export function replaceMembers(object: object, source: object): void {
  const target = object as Record<string, unknown>
  for (const name of Object.keys(target)) delete target[name]
  for (const [name, value] of Object.entries(source)) setOwn(target, name, value)
}

/** Returns whether the value is a JSON object, and not a list or null. */
export const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export { setOwn }

/** Returns an apiVersion such as `apps/v1`, or just `v1` for the core group. */
export const apiVersionOf = ({ group, version }: { readonly group: string; readonly version: string }): string =>
  group === '' ? version : `${group}/${version}`

/** Returns `namespace/name`, or just the name if the object has no namespace. */
export const objectKey = (meta: ObjectMeta): string =>
  meta.namespace === undefined || meta.namespace === '' ? (meta.name ?? '') : `${meta.namespace}/${meta.name ?? ''}`

/** Returns whether the object is marked for deletion, and waits only for its finalizers and grace period. */
export const isBeingDeleted = (object: ApiObject): boolean => object.metadata.deletionTimestamp !== undefined

export interface MetadataRule {
  readonly namespaced: boolean
  readonly gates?: Gates | undefined
  nameErrors(name: string, isPrefix: boolean): readonly string[]
}

/** Validates the metadata of a new object, after its name has been generated (upstream's ValidateObjectMeta). */
export function validateMetadata(meta: ObjectMeta, rule: MetadataRule, path = 'metadata'): FieldError[] {
  const errors = validateNames(meta, rule.nameErrors, path)
  if (rule.namespaced) {
    if (meta.namespace === undefined || meta.namespace === '')
      addError(errors, () => required(child(path, 'namespace')))
    else
      for (const message of labelName(meta.namespace, false))
        addError(errors, () => invalid(child(path, 'namespace'), meta.namespace, message))
  } else if (meta.namespace !== undefined && meta.namespace !== '') {
    addError(errors, () => forbidden(child(path, 'namespace'), 'not allowed on this type'))
  }
  return [...errors, ...validateCommon(meta, path, rule.gates)]
}

export function validateNames(
  meta: ObjectMeta,
  nameErrors: MetadataRule['nameErrors'],
  path = 'metadata'
): FieldError[] {
  const errors: FieldError[] = []
  const { name, generateName } = meta
  if (generateName !== undefined && generateName !== '') {
    for (const message of nameErrors(generateName, true))
      addError(errors, () => invalid(child(path, 'generateName'), generateName, message))
  }
  if (name === undefined || name === '')
    addError(errors, () => required(child(path, 'name'), 'name or generateName is required'))
  else
    for (const message of nameErrors(name, false)) addError(errors, () => invalid(child(path, 'name'), name, message))
  return errors
}

/** Validates the metadata of an update (upstream's ValidateObjectMetaUpdate). Call `carryOverMetadata` first. */
export function validateMetadataUpdate(meta: ObjectMeta, old: ObjectMeta, gates?: Gates): FieldError[] {
  const path = 'metadata'
  const errors: FieldError[] = []
  if (old.deletionTimestamp !== undefined) {
    const before = new Set(old.finalizers)
    const added = (meta.finalizers ?? []).filter(name => !before.has(name))
    if (added.length > 0) {
      const names = `[]string{${[...new Set(added)]
        .sort()
        .map(name => JSON.stringify(name))
        .join(', ')}}`
      const detail = `no new finalizers can be added if the object is being deleted, found new finalizers ${names}`
      addError(errors, () => forbidden(child(path, 'finalizers'), detail))
    }
  }
  if (meta.resourceVersion === undefined || meta.resourceVersion === '') {
    addError(errors, () => invalid(child(path, 'resourceVersion'), '', 'must be specified for an update'))
  }
  if ((meta.generation ?? 0) < (old.generation ?? 0)) {
    addError(errors, () => invalid(child(path, 'generation'), meta.generation ?? 0, 'must not be decremented'))
  }
  for (const field of ['name', 'namespace', 'uid'] as const) {
    if ((meta[field] ?? '') !== (old[field] ?? ''))
      addError(errors, () => invalid(child(path, field), meta[field] ?? '', immutableMessage))
  }
  for (const field of ['creationTimestamp', 'deletionTimestamp', 'deletionGracePeriodSeconds'] as const) {
    if (!sameTime(meta[field], old[field]))
      addError(errors, () => invalid(child(path, field), meta[field], immutableMessage))
  }
  return [...errors, ...validateCommon(meta, path, gates)]
}

/**
 * Copies the fields that a client may omit or cannot set in an update from the old metadata into `meta`. As in
 * upstream, a wrong creationTimestamp or generation is ignored. A wrong uid or a newly set deletionTimestamp is kept,
 * so that validation rejects it.
 */
export function carryOverMetadata(meta: ObjectMeta, old: ObjectMeta): void {
  for (const field of ['creationTimestamp', 'generation'] as const) {
    if (old[field] === undefined) delete meta[field]
    else if (meta[field] !== old[field]) Object.assign(meta, { [field]: old[field] })
  }
  if (old.deletionTimestamp !== undefined) meta.deletionTimestamp = old.deletionTimestamp
  if (old.deletionGracePeriodSeconds !== undefined) meta.deletionGracePeriodSeconds ??= old.deletionGracePeriodSeconds
  if (old.uid !== undefined && (meta.uid === undefined || meta.uid === '')) meta.uid = old.uid
  delete meta.selfLink
}

export function validateAnnotations(
  annotations: Readonly<Record<string, string>> | undefined,
  path: string
): FieldError[] {
  const errors: FieldError[] = []
  let bytes = 0
  for (const [key, value] of Object.entries(annotations ?? {})) {
    for (const message of qualifiedNameErrors(key.toLowerCase())) addError(errors, () => invalid(path, key, message))
    bytes += byteLength(key) + byteLength(value)
  }
  if (bytes > annotationBytesMax) addError(errors, () => tooLong(path, annotationBytesMax))
  return errors
}

function validateCommon(meta: ObjectMeta, path: string, gates: Gates | undefined): FieldError[] {
  const errors: FieldError[] = []
  if ((meta.generation ?? 0) < 0) {
    addError(errors, () => invalid(child(path, 'generation'), meta.generation, 'must be greater than or equal to 0'))
  }
  const add = (error: FieldError): void => addError(errors, () => error)
  const { labels, annotations, ownerReferences } = meta
  if (labels !== undefined) validateLabels(labels, child(path, 'labels')).forEach(add)
  if (annotations !== undefined) validateAnnotations(annotations, child(path, 'annotations')).forEach(add)
  if (ownerReferences !== undefined)
    validateOwnerReferences(ownerReferences, child(path, 'ownerReferences'), gates).forEach(add)
  for (const finalizer of meta.finalizers ?? []) {
    for (const message of qualifiedNameErrors(finalizer))
      addError(errors, () => invalid(child(path, 'finalizers'), finalizer, message))
  }
  if (meta.finalizers?.includes('orphan') && meta.finalizers.includes('foregroundDeletion')) {
    const detail = 'finalizer orphan and foregroundDeletion cannot be both set'
    addError(errors, () => invalid(child(path, 'finalizers'), meta.finalizers, detail))
  }
  return errors
}

function validateOwnerReferences(
  references: readonly OwnerReference[],
  path: string,
  gates: Gates | undefined
): FieldError[] {
  const isIndexed = gates?.has('IndexedOwnerReferenceErrors')
  const errors: FieldError[] = []
  let controller: string | undefined
  for (const [index, reference] of references.entries()) {
    const referencePath = isIndexed ? at(path, index) : path
    const parts = reference.apiVersion?.split('/') ?? []
    const version = parts.length > 2 ? '' : (parts.at(-1) ?? '')
    if (isIndexed && !reference.apiVersion)
      addError(errors, () => required(child(referencePath, 'apiVersion'), emptyMessage))
    else if (version === '') {
      const detail = isIndexed ? 'must be <group>/<version> or <version>' : `version ${emptyMessage}`
      addError(errors, () => invalid(child(referencePath, 'apiVersion'), reference.apiVersion ?? '', detail))
    }
    for (const field of ['kind', 'name', 'uid'] as const) {
      if (reference[field]) continue
      addError(errors, () =>
        isIndexed
          ? required(child(referencePath, field), emptyMessage)
          : invalid(child(referencePath, field), '', emptyMessage)
      )
    }
    if (reference.apiVersion === 'v1' && reference.kind === 'Event') {
      addError(errors, () => invalid(referencePath, reference, '/v1, Kind=Event is disallowed from being an owner'))
    }
    if (reference.controller !== true) continue
    const name = `${reference.kind ?? ''}/${reference.name ?? ''}`
    if (controller === undefined) {
      controller = name
      continue
    }
    const detail = `Only one reference can have Controller set to true. Found "true" in references for ${controller} and ${name}`
    addError(errors, () => invalid(path, references, detail))
  }
  return errors
}

/** Compares parsed times, because the same instant can be written in different ways. */
function sameTime(a: string | number | undefined, b: string | number | undefined): boolean {
  if (a === b) return true
  return typeof a === 'string' && typeof b === 'string' && parseTime(a) !== undefined && parseTime(a) === parseTime(b)
}

/** Returns a copy of a JSON value with the keys of its maps sorted, as Go writes them. */
export function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys)
  if (!isMap(value)) return value
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
  return Object.fromEntries(entries.map(([name, item]) => [name, withSortedKeys(item)]))
}
