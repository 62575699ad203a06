// Builds a complete `Kind` from a partial definition, by filling in the behaviour that most kinds share.

import { type ApiObject, type FieldSet, semanticEqual, setOwn, subdomainName } from '../object/index.js'
import type { Kind, Subresource, Verb } from './kind.js'

type RequiredKeys = 'group' | 'version' | 'kind' | 'plural' | 'namespaced' | 'schemaName' | 'columns' | 'cells'
export type KindDefinition<T extends ApiObject> = Pick<Kind<T>, RequiredKeys> & Partial<Kind<T>>

const allVerbs: readonly Verb[] = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch']

/**
 * A kind with a status subresource resets the status on create and preserves it on update. Only kinds that define
 * `generationChanged` track a generation.
 */
export function defineKind<T extends ApiObject>(definition: KindDefinition<T>): Kind<T> {
  const subresources = definition.subresources ?? []
  const hasStatus = subresources.some(subresource => subresource.name === 'status')
  const noop = (): void => {}
  return {
    singular: definition.kind.toLowerCase(),
    shortNames: [],
    categories: [],
    verbs: allVerbs,
    storagePrefix: definition.viewOf?.kind.storagePrefix ?? definition.plural,
    validateName: subdomainName,
    defaults: noop,
    prepareForCreate: hasStatus ? resetStatus : noop,
    prepareForUpdate: hasStatus ? keepStatus : noop,
    prepareForStatusUpdate: keepAllButStatus,
    validate: () => [],
    validateUpdate: () => [],
    validateStatusUpdate: () => [],
    allowCreateOnUpdate: false,
    allowUnconditionalUpdate: true,
    fields: () => ({}),
    selectableFields: [],
    ...definition,
    subresources
  }
}

export const statusSubresource = (kind: string): Subresource => ({
  name: 'status',
  kind,
  verbs: ['get', 'patch', 'update']
})

export const scaleSubresource: Subresource = {
  name: 'scale',
  kind: 'Scale',
  group: 'autoscaling',
  version: 'v1',
  verbs: ['get', 'patch', 'update']
}

type WithStatus = ApiObject & { status?: unknown; spec?: unknown }

// Go serializes an empty status as `{}` instead of omitting it.
export function resetStatus(object: ApiObject): void {
  ;(object as WithStatus).status = {}
}

export function keepStatus(object: ApiObject, old: ApiObject): void {
  const status = (old as WithStatus).status
  if (status === undefined) delete (object as WithStatus).status
  else (object as WithStatus).status = status
}

/**
 * Restores everything except the status and metadata from `old`. For nearly all kinds, upstream lets a status update
 * change labels and annotations too.
 */
export function keepAllButStatus(object: ApiObject, old: ApiObject): void {
  const target = object as unknown as Record<string, unknown>
  const source = old as unknown as Record<string, unknown>
  for (const name of Object.keys(target))
    if (!['status', 'metadata'].includes(name) && !Object.hasOwn(source, name)) delete target[name]
  for (const name of Object.keys(source))
    if (name !== 'status' && name !== 'metadata') setOwn(target, name, source[name])
}

/**
 * Like `keepAllButStatus`, but also restores the metadata (upstream's `ResetObjectMetaForStatus`). Use it with
 * `statusResetFields` set to `specAndMetadataFields`.
 */
export function keepSpecAndMetadata(object: ApiObject, old: ApiObject): void {
  keepAllButStatus(object, old)
  keepMetadata(object, old, ['labels', 'annotations', 'finalizers', 'ownerReferences', 'deletionTimestamp'])
}

/** Like `keepSpecAndMetadata`, but restores more metadata fields, so that even a wrong UID is ignored. */
export function keepSpecAndAllMetadata(object: ApiObject, old: ApiObject): void {
  keepSpecAndMetadata(object, old)
  keepMetadata(object, old, ['generateName', 'uid', 'deletionGracePeriodSeconds'])
}

export const specAndMetadataFields: FieldSet = { 'f:spec': {}, 'f:metadata': {} }

export function keepMetadata(object: ApiObject, old: ApiObject, names: readonly (keyof ApiObject['metadata'])[]): void {
  for (const name of names) {
    if (old.metadata[name] === undefined) delete object.metadata[name]
    else Object.assign(object.metadata, { [name]: old.metadata[name] })
  }
}

export const specChanged = (object: ApiObject, old: ApiObject): boolean =>
  !semanticEqual((object as WithStatus).spec, (old as WithStatus).spec)
