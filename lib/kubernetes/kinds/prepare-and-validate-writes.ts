// Prepares and validates an object before it is stored, in upstream's order (`BeforeCreate` and `BeforeUpdate` in
// registry/rest).
//
// These functions modify the object in place, so the caller must own it. They return its validation errors, and an
// object with errors is not stored. The caller must apply defaults first, as upstream's decoder does. The time, the UID
// and the random source are passed in.

import type { Random } from '../../runtime/std/index.js'
import type { Gates } from '../feature-gates/index.js'
import {
  type ApiObject,
  carryOverMetadata,
  type FieldError,
  field,
  formatTime,
  generateName,
  pathSegmentErrors,
  subdomainName,
  validateMetadata,
  validateMetadataUpdate,
  validateNames
} from '../object/index.js'
import type { Scale } from './autoscaling/scale.js'
import { nonNegativeMessage } from './field-validator.js'
import type { Kind, SubresourceStrategy } from './kind.js'
import { isStrictCidrError } from './validation.js'

export interface CreateContext {
  readonly namespace: string // The request's namespace, or '' for cluster-scoped kinds.
  readonly nowMs: number // The current time on the cluster clock.
  readonly uid: string
  readonly random: Random
}

/** Prepares a decoded and defaulted object for creation, and returns its validation errors. */
export function beforeCreate<T extends ApiObject>(kind: Kind<T>, object: T, context: CreateContext): FieldError[] {
  const meta = object.metadata
  wipeSystemFields(object)
  delete meta.resourceVersion
  if (kind.namespaced) meta.namespace ??= context.namespace
  meta.uid = context.uid
  meta.creationTimestamp = formatTime(context.nowMs)
  if (kind.generationChanged !== undefined) meta.generation = 1
  // As in upstream, a kind that does not track generations keeps a non-zero generation that the client sent.
  else if (meta.generation === 0) delete meta.generation
  if (meta.generateName && !meta.name) meta.name = generateName(meta.generateName, context.random)
  kind.defaultTimestamps?.(object, context.nowMs)
  kind.prepareForCreate(object)
  const { namespaced, gates } = kind
  const errors = [
    ...validateMetadata(meta, {
      namespaced,
      gates,
      nameErrors: (name, isPrefix) => kind.validateName(name, isPrefix, object)
    }),
    ...validateFinalizers(kind, meta.finalizers, undefined),
    ...kind.validate(object),
    ...(kind.validateNew?.(object) ?? [])
  ]
  // Even if the kind accepts any name, the name must be a valid path segment. This is checked last.
  return errors.length > 0 ? (kind.finalizeErrors?.(errors) ?? errors) : validateNames(meta, pathSegmentErrors)
}

const systemFields = [
  'creationTimestamp',
  'deletionGracePeriodSeconds',
  'deletionTimestamp',
  'selfLink',
  'uid'
] as const

/** Removes the metadata fields that only the server sets, so that the client is not recorded as their manager. */
export function wipeSystemFields({ metadata }: ApiObject): void {
  for (const name of systemFields) if (name in metadata) delete metadata[name] // Deleting an absent property is slow.
}

/** The inputs for validating an update, other than the old and new objects. */
export interface UpdateValidationOptions {
  /** The gates that are enabled, plus those that the old object uses. */
  readonly gates?: Gates
  /** Returns the old object in the form in which it is compared with the new one (`withSpellingOf`). */
  comparable<T extends ApiObject>(old: T, object: T): T
}

const defaultValidationOptions: UpdateValidationOptions = { comparable: old => old }

/**
 * Prepares a decoded and defaulted object to replace `stored`, and returns its validation errors. `stored` is not
 * modified, but the two may share subtrees afterwards.
 */
export function beforeUpdate<T extends ApiObject>(
  kind: Kind<T>,
  object: T,
  stored: T,
  { gates, comparable } = defaultValidationOptions
): FieldError[] {
  if (!kind.namespaced) delete object.metadata.namespace
  carryOverMetadata(object.metadata, stored.metadata)
  kind.prepareForUpdate(object, stored)
  const old = comparable(stored, object)
  bumpGeneration(kind, object, old)
  const errors = [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers),
    ...newlyIntroducedErrors(kind, object, stored, gates),
    ...kind.validateUpdate(object, old)
  ]
  return kind.finalizeErrors?.(errors) ?? errors
}

/**
 * Returns only the errors that the old object did not have. Validation becomes stricter over time, and objects that are
 * already stored must remain updatable and deletable.
 */
function newlyIntroducedErrors<T extends ApiObject>(
  kind: Kind<T>,
  object: T,
  old: T,
  gates: Gates | undefined
): readonly FieldError[] {
  const errors = kind.validate(object, gates)
  if (errors.length === 0) return errors
  const existing = new Set(kind.validate(old, gates).map(errorKeyOf))
  return errors.filter(error => !existing.has(errorKeyOf(error)))
}

/**
 * A CIDR error is compared without its path, so that a CIDR that was stored before validation became strict may move
 * within its object.
 */
const errorKeyOf = (error: FieldError): string =>
  isStrictCidrError(error) ? error.message : field.fieldErrorText(error)

const standardFinalizers = ['kubernetes', 'orphan', 'foregroundDeletion']
const noErrors: readonly FieldError[] = []

/** A newly added finalizer must have a domain prefix, unless it is one of the standard finalizers. */
function validateFinalizers(
  { allowsUnqualifiedFinalizers }: Pick<Kind, 'allowsUnqualifiedFinalizers'>,
  finalizers: readonly string[] | undefined,
  old: readonly string[] | undefined
): readonly FieldError[] {
  if (allowsUnqualifiedFinalizers === true || finalizers === undefined) return noErrors
  const existing = new Set(old)
  return finalizers.flatMap((name, index) => {
    if (name.includes('/') || standardFinalizers.includes(name) || existing.has(name)) return []
    return [
      field.invalid(
        `metadata.finalizers[${index}]`,
        name,
        'name is neither a standard finalizer name nor is it fully qualified'
      )
    ]
  })
}

/** Returns the warnings for an object that has passed validation. `old` is undefined on create. */
export function warningsOf<T extends ApiObject>(kind: Kind<T>, object: T, old: T | undefined): readonly string[] {
  return kind.warnings?.(object, old) ?? noWarnings
}

const noWarnings: readonly string[] = []

/** Like `beforeUpdate`, but for an update through `/status`. */
export function beforeStatusUpdate<T extends ApiObject>(kind: Kind<T>, object: T, old: T, nowMs: number): FieldError[] {
  carryOverMetadata(object.metadata, old.metadata)
  kind.prepareForStatusUpdate(object, old, nowMs)
  return [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...(kind.allowsUnqualifiedFinalizers
      ? noErrors
      : validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers)),
    ...kind.validateStatusUpdate(object, old)
  ]
}

/** Like `beforeUpdate`, but for a subresource that updates only some fields of the object. */
export function beforeSubresourceUpdate(
  kind: Kind,
  strategy: SubresourceStrategy,
  object: ApiObject,
  stored: ApiObject,
  options = defaultValidationOptions
): FieldError[] {
  carryOverMetadata(object.metadata, stored.metadata)
  strategy.prepare(object, stored)
  const old = options.comparable(stored, object)
  bumpGeneration(kind, object, old)
  return [
    ...validateMetadataUpdate(object.metadata, old.metadata, kind.gates),
    ...validateFinalizers(kind, object.metadata.finalizers, old.metadata.finalizers),
    ...newlyIntroducedErrors(kind, object, stored, options.gates),
    ...(strategy.validate?.(object, old) ?? [])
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

/** Converts the object to an autoscaling/v1 Scale. Returns undefined if the kind cannot be scaled. */
export function toScale<T extends ApiObject>(kind: Kind<T>, object: T): Scale | undefined {
  const { scale } = kind
  if (scale === undefined) return undefined
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata
  const metadata = Object.fromEntries(
    Object.entries({ name, namespace, uid, resourceVersion, creationTimestamp }).filter(
      ([, value]) => value !== undefined
    )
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
  const specErrors = replicas < 0 ? [field.invalid('spec.replicas', replicas, nonNegativeMessage)] : []
  if (gates.has('ScaleMetadataUnchecked')) return specErrors
  return [
    ...validateMetadata(metadata, { namespaced: true, nameErrors: subdomainName }),
    ...validateFinalizers({}, metadata.finalizers, undefined),
    ...specErrors
  ]
}
