// Checks that the items of set and map lists are unique, and that embedded resources are valid API objects
// (apiextensions-apiserver, pkg/apiserver/schema/listtype and objectmeta).

import type { Gates } from '../../../gates/index.js'
import {
  dns1035LabelFaults,
  type FieldError,
  field,
  isMap,
  type ObjectMeta,
  pathSegmentFaults,
  validateMetadata,
  writeJson
} from '../../../object/index.js'
import type { ObjectSchema } from './object-schema.js'

type Visit = (value: unknown, schema: ObjectSchema, path: string) => void
type Summary = 'hasIdentities' | 'hasEmbedded'

/** Visits every object and array whose schema has the given subtree flag. */
function visit(value: unknown, schema: ObjectSchema | undefined, path: string, what: Summary, see: Visit): void {
  if (schema?.[what] !== true || typeof value !== 'object' || value === null) return
  see(value, schema, path)
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) visit(item, schema.items, `${path}[${index}]`, what, see)
    return
  }
  const { properties = {}, additionalProperties } = schema
  for (const [name, part] of Object.entries(value)) {
    const own = Object.hasOwn(properties, name) ? properties[name] : undefined
    visit(part, own ?? additionalProperties, own === undefined ? `${path}[${name}]` : field.child(path, name), what, see)
  }
}

/** Reports duplicate items in lists of type `set`, and duplicate keys in lists of type `map`. */
export function identityFaults(object: unknown, schema: ObjectSchema): readonly FieldError[] {
  const faults: FieldError[] = []
  visit(object, schema, '', 'hasIdentities', (value, { listType, listMapKeys = [] }, path) => {
    if (!Array.isArray(value) || (listType !== 'set' && listType !== 'map')) return
    const stray = listType === 'map' ? value.findIndex(item => item !== null && !isMap(item)) : -1
    if (stray >= 0) {
      faults.push(field.invalid(`${path}[${stray}]`, value[stray], 'must be an object for an array of list-type map'))
      return
    }
    const identities = listType === 'set' ? value : value.map(item => keysOf(item, listMapKeys))
    const seen = new Map<string, number>()
    for (const [index, identity] of identities.entries()) {
      const text = writeJson(identity)
      const times = (seen.get(text) ?? 0) + 1
      seen.set(text, times)
      if (times === 2) field.addFault(faults, () => field.duplicate(`${path}[${index}]`, identity))
    }
  })
  return faults
}

const keysOf = (item: unknown, names: readonly string[]): Readonly<Record<string, unknown>> =>
  isMap(item) ? Object.fromEntries(names.filter(name => Object.hasOwn(item, name)).map(name => [name, item[name]])) : {}

/** Checks that each embedded resource has an `apiVersion`, a `kind` and valid metadata. */
export function embeddedFaults(object: unknown, schema: ObjectSchema, gates?: Gates): readonly FieldError[] {
  const faults: FieldError[] = []
  visit(object, schema, '', 'hasEmbedded', (value, { isEmbedded }, path) => {
    if (isEmbedded !== true || !isMap(value)) return
    const { apiVersion, kind, metadata } = value
    const apiVersionPath = field.child(path, 'apiVersion')
    const kindPath = field.child(path, 'kind')
    if (apiVersion === undefined) faults.push(field.required(apiVersionPath))
    else if (typeof apiVersion !== 'string') faults.push(field.invalid(apiVersionPath, apiVersion, 'must be a string'))
    else if (apiVersion === '') faults.push(field.invalid(apiVersionPath, apiVersion, 'must not be empty'))
    else if (apiVersion.split('/').length > 2) {
      faults.push(field.invalid(apiVersionPath, apiVersion, `unexpected GroupVersion string: ${apiVersion}`))
    }
    if (kind === undefined) faults.push(field.required(kindPath))
    else if (typeof kind !== 'string') faults.push(field.invalid(kindPath, kind, 'must be a string'))
    else if (kind === '') faults.push(field.invalid(kindPath, kind, 'must not be empty'))
    else faults.push(...kindFaults(kindPath, kind))
    if (metadata === undefined || metadata === null) return
    const metadataPath = field.child(path, 'metadata')
    const misfit = misfitOf(metadata)
    if (misfit !== undefined) faults.push(field.invalid(metadataPath, metadata, `json: cannot unmarshal ${misfit}`))
    else faults.push(...metadataFaults(metadata as ObjectMeta, metadataPath, gates))
  })
  return faults
}

const texts = new Set(['name', 'generateName', 'namespace', 'selfLink', 'uid', 'resourceVersion'])

/**
 * Returns Go's error if the value cannot be decoded as ObjectMeta. This matters for schema defaults, which unlike
 * client input have not been decoded yet.
 */
function misfitOf(metadata: unknown): string | undefined {
  if (!isMap(metadata)) return `${wordOf(metadata)} into Go value of type v1.ObjectMeta`
  for (const [name, value] of Object.entries(metadata)) {
    if (value === null) continue
    const into = `into Go struct field ObjectMeta.${name} of type`
    if (texts.has(name) && typeof value !== 'string') return `${wordOf(value)} ${into} string`
    if (name !== 'labels' && name !== 'annotations') continue
    if (!isMap(value)) return `${wordOf(value)} ${into} map[string]string`
    const stray = Object.values(value).find(one => one !== null && typeof one !== 'string')
    if (stray !== undefined) return `${wordOf(stray)} ${into} string`
  }
  return undefined
}

const wordOf = (value: unknown): string => {
  if (Array.isArray(value)) return 'array'
  return typeof value === 'boolean' ? 'bool' : typeof value === 'bigint' ? 'number' : typeof value
}

/** A kind name must be a DNS-1035 label, except that it may contain capital letters. */
export function kindFaults(path: string, kind: string): readonly FieldError[] {
  const faults = dns1035LabelFaults(kind.toLowerCase())
  if (faults.length === 0) return []
  return [field.invalid(path, kind, `may have mixed case, but should otherwise match: ${faults.join(',')}`)]
}

function metadataFaults(metadata: ObjectMeta, path: string, gates: Gates | undefined): readonly FieldError[] {
  const named = { ...metadata, name: metadata.name || 'fakename' }
  return validateMetadata(named, { namespaced: (metadata.namespace ?? '') !== '', nameFaults: pathSegmentFaults, gates }, path)
}
