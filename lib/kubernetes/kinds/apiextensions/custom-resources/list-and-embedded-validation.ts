// Checks that the items of set and map lists are unique, and that embedded resources are valid API objects
// (apiextensions-apiserver, pkg/apiserver/schema/listtype and objectmeta).

import type { Gates } from '../../../feature-gates/index.js'
import {
  dns1035LabelErrors,
  type FieldError,
  field,
  isMap,
  type ObjectMeta,
  pathSegmentErrors,
  validateMetadata,
  writeJson
} from '../../../object/index.js'
import type { ObjectSchema } from './compile-crd-schema.js'

type Visitor = (value: unknown, schema: ObjectSchema, path: string) => void
type SubtreeFlag = 'hasIdentities' | 'hasEmbedded'

/** Visits every object and array whose schema has the given subtree flag. */
function visit(
  value: unknown,
  schema: ObjectSchema | undefined,
  path: string,
  flag: SubtreeFlag,
  visitor: Visitor
): void {
  if (schema?.[flag] !== true || typeof value !== 'object' || value === null) return
  visitor(value, schema, path)
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) visit(item, schema.items, `${path}[${index}]`, flag, visitor)
    return
  }
  const { properties = {}, additionalProperties } = schema
  for (const [name, child] of Object.entries(value)) {
    const declared = Object.hasOwn(properties, name) ? properties[name] : undefined
    visit(
      child,
      declared ?? additionalProperties,
      declared === undefined ? `${path}[${name}]` : field.child(path, name),
      flag,
      visitor
    )
  }
}

/** Reports duplicate items in lists of type `set`, and duplicate keys in lists of type `map`. */
export function validateListUniqueness(object: unknown, schema: ObjectSchema): readonly FieldError[] {
  const errors: FieldError[] = []
  visit(object, schema, '', 'hasIdentities', (value, { listType, listMapKeys = [] }, path) => {
    if (!Array.isArray(value) || (listType !== 'set' && listType !== 'map')) return
    const nonObjectIndex = listType === 'map' ? value.findIndex(item => item !== null && !isMap(item)) : -1
    if (nonObjectIndex >= 0) {
      errors.push(
        field.invalid(
          `${path}[${nonObjectIndex}]`,
          value[nonObjectIndex],
          'must be an object for an array of list-type map'
        )
      )
      return
    }
    const identities = listType === 'set' ? value : value.map(item => keysOf(item, listMapKeys))
    const seen = new Map<string, number>()
    for (const [index, identity] of identities.entries()) {
      const text = writeJson(identity)
      const count = (seen.get(text) ?? 0) + 1
      seen.set(text, count)
      if (count === 2) field.addError(errors, () => field.duplicate(`${path}[${index}]`, identity))
    }
  })
  return errors
}

const keysOf = (item: unknown, names: readonly string[]): Readonly<Record<string, unknown>> =>
  isMap(item) ? Object.fromEntries(names.filter(name => Object.hasOwn(item, name)).map(name => [name, item[name]])) : {}

/** Checks that each embedded resource has an `apiVersion`, a `kind` and valid metadata. */
export function validateEmbeddedObjects(object: unknown, schema: ObjectSchema, gates?: Gates): readonly FieldError[] {
  const errors: FieldError[] = []
  visit(object, schema, '', 'hasEmbedded', (value, { isEmbedded }, path) => {
    if (isEmbedded !== true || !isMap(value)) return
    const { apiVersion, kind, metadata } = value
    const apiVersionPath = field.child(path, 'apiVersion')
    const kindPath = field.child(path, 'kind')
    if (apiVersion === undefined) errors.push(field.required(apiVersionPath))
    else if (typeof apiVersion !== 'string') errors.push(field.invalid(apiVersionPath, apiVersion, 'must be a string'))
    else if (apiVersion === '') errors.push(field.invalid(apiVersionPath, apiVersion, 'must not be empty'))
    else if (apiVersion.split('/').length > 2) {
      errors.push(field.invalid(apiVersionPath, apiVersion, `unexpected GroupVersion string: ${apiVersion}`))
    }
    if (kind === undefined) errors.push(field.required(kindPath))
    else if (typeof kind !== 'string') errors.push(field.invalid(kindPath, kind, 'must be a string'))
    else if (kind === '') errors.push(field.invalid(kindPath, kind, 'must not be empty'))
    else errors.push(...validateKindName(kindPath, kind))
    if (metadata === undefined || metadata === null) return
    const metadataPath = field.child(path, 'metadata')
    const typeError = metadataTypeError(metadata)
    if (typeError !== undefined)
      errors.push(field.invalid(metadataPath, metadata, `json: cannot unmarshal ${typeError}`))
    else errors.push(...validateEmbeddedMetadata(metadata as ObjectMeta, metadataPath, gates))
  })
  return errors
}

const stringFields = new Set(['name', 'generateName', 'namespace', 'selfLink', 'uid', 'resourceVersion'])

/**
 * Returns Go's error if the value cannot be decoded as ObjectMeta. This matters for schema defaults, which unlike
 * client input have not been decoded yet.
 */
function metadataTypeError(metadata: unknown): string | undefined {
  if (!isMap(metadata)) return `${jsonTypeNameOf(metadata)} into Go value of type v1.ObjectMeta`
  for (const [name, value] of Object.entries(metadata)) {
    if (value === null) continue
    const into = `into Go struct field ObjectMeta.${name} of type`
    if (stringFields.has(name) && typeof value !== 'string') return `${jsonTypeNameOf(value)} ${into} string`
    if (name !== 'labels' && name !== 'annotations') continue
    if (!isMap(value)) return `${jsonTypeNameOf(value)} ${into} map[string]string`
    const nonString = Object.values(value).find(entry => entry !== null && typeof entry !== 'string')
    if (nonString !== undefined) return `${jsonTypeNameOf(nonString)} ${into} string`
  }
  return undefined
}

const jsonTypeNameOf = (value: unknown): string => {
  if (Array.isArray(value)) return 'array'
  return typeof value === 'boolean' ? 'bool' : typeof value === 'bigint' ? 'number' : typeof value
}

/** A kind name must be a DNS-1035 label, except that it may contain capital letters. */
export function validateKindName(path: string, kind: string): readonly FieldError[] {
  const errors = dns1035LabelErrors(kind.toLowerCase())
  if (errors.length === 0) return []
  return [field.invalid(path, kind, `may have mixed case, but should otherwise match: ${errors.join(',')}`)]
}

function validateEmbeddedMetadata(metadata: ObjectMeta, path: string, gates: Gates | undefined): readonly FieldError[] {
  const named = { ...metadata, name: metadata.name || 'fakename' }
  return validateMetadata(
    named,
    { namespaced: (metadata.namespace ?? '') !== '', nameErrors: pathSegmentErrors, gates },
    path
  )
}
