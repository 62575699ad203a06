// Builds the models from which the schemas and OpenAPI documents are generated. A model is one of upstream's API types,
// under its OpenAPI name.
//
// The structure comes from `api.txt`. The descriptions are upstream's text, and come from the JavaScript client's
// classes.

import type { KubernetesVersion } from '../../lib/kubernetes/feature-gates/index.js'
import type { Schema } from '../../lib/kubernetes/object/index.js'
import type { Model, Models } from '../../lib/kubernetes/openapi/index.js'
import type { ClientModel } from './client-models.js'
import { type ApiType, type ApiTypes, modelName, type TypeAttributes } from './table-of-go-structs.js'

const meta = 'io.k8s.apimachinery.pkg.apis.meta.v1.'
const extensions = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.'

/** The types that have a custom JSON encoding (Go's json.Unmarshaler). */
export const customJsonSchemas: Readonly<Record<string, Schema>> = {
  'io.k8s.apimachinery.pkg.api.resource.Quantity': { type: 'string', format: 'quantity' },
  'io.k8s.apimachinery.pkg.util.intstr.IntOrString': { format: 'int-or-string', intOrString: true },
  'io.k8s.apimachinery.pkg.runtime.RawExtension': { type: 'object', preserveUnknownFields: true },
  [`${meta}Time`]: { type: 'string', format: 'date-time' },
  [`${meta}MicroTime`]: { type: 'string', format: 'date-time-micro' },
  [`${meta}Duration`]: { type: 'string', format: 'duration' },
  [`${meta}FieldsV1`]: { type: 'object', preserveUnknownFields: true },
  [`${extensions}JSON`]: { preserveUnknownFields: true },
  [`${extensions}JSONSchemaPropsOrArray`]: { preserveUnknownFields: true },
  [`${extensions}JSONSchemaPropsOrBool`]: { preserveUnknownFields: true },
  [`${extensions}JSONSchemaPropsOrStringArray`]: { preserveUnknownFields: true }
}

export function buildModels(
  version: KubernetesVersion,
  types: ApiTypes,
  classes: ReadonlyMap<string, ClientModel>
): Models {
  const byName = new Map<string, Model>()
  const nameOfClass = new Map<string, string>()
  for (const [name, schema] of Object.entries(customJsonSchemas))
    byName.set(name, { name, description: '', schema, descriptions: {}, zeros: {} })
  for (const [short, type] of types) {
    if (type.attributes.type !== undefined) continue
    const name = modelName(short)
    const clientClass = classNames(short).find(candidate => classes.has(candidate))
    byName.set(name, buildModel(name, type, types, classes.get(clientClass ?? '')))
    nameOfClass.set(name, name)
    if (clientClass !== undefined && classNames(short).indexOf(clientClass) < 2) nameOfClass.set(clientClass, name)
  }
  for (const { schema } of byName.values())
    for (const list of Object.values(schema.properties ?? {})) addListKeyDefaults(list, byName)
  return { version, byName, nameOfClass }
}

/** Gives each key field of a map-type list its default, which identifies a list item that omits the key. */
function addListKeyDefaults({ listMapKeys = [], items }: Schema, models: ReadonlyMap<string, Model>): void {
  const model = models.get(items?.ref ?? '')
  const properties = model?.schema.properties as Record<string, Schema> | undefined
  for (const key of listMapKeys) {
    const property = properties?.[key]
    const zero = model?.zeros[key]
    if (properties !== undefined && property !== undefined && zero !== undefined)
      properties[key] = { default: zero, ...property }
  }
}

function buildModel(name: string, type: ApiType, types: ApiTypes, client: ClientModel | undefined): Model {
  const fields = [...inlinedFields(type, types)]
  const mapFields = <T>(get: (field: TypeAttributes, json: string) => T | undefined): Record<string, T> =>
    Object.fromEntries(
      fields.map(([json, field]) => [json, get(field, json)]).filter(([, value]) => value !== undefined)
    )
  const zeros = mapFields(field => encodedZeroValue(field, types))
  const required = Object.keys(mapFields(field => field.required))
  const schema = {
    type: 'object',
    properties: mapFields(field => propertySchema(field, types)),
    ...(Object.keys(zeros).length > 0 && { zeros: zeros }),
    ...(required.length > 0 && { required }),
    ...(type.attributes.map && { mapType: type.attributes.map })
  } as Schema
  const descriptions = mapFields((_, json) => client?.descriptions.get(json) || undefined)
  return {
    name,
    description: client?.description ?? '',
    schema,
    descriptions,
    zeros: mapFields(field => field.default && JSON.parse(field.default))
  }
}

/** Returns the fields as encoding/json sees them, sorted: those of inlined structs count as the struct's own. */
export function inlinedFields({ fields }: ApiType, types: ApiTypes): Map<string, TypeAttributes> {
  const all = [...fields].flatMap(([json, field]) =>
    json.startsWith('+')
      ? [...inlinedFields(types.get(field.type?.replace('*', '') ?? '') as ApiType, types)]
      : [[json, field] as const]
  )
  return new Map(all.sort(([a], [b]) => (a < b ? -1 : 1)))
}

function propertySchema(
  { type = '', omitempty, patch, patchKey, list, listKeys, map }: TypeAttributes,
  types: ApiTypes
): Schema {
  const base = typeSchema(type, types)
  // For encoding/json, a struct is never empty, and a pointer is empty only if it is nil.
  const keepsEmpty = type.startsWith('*') || base.type === undefined
  return {
    ...base,
    ...(patch && { patchStrategy: patch.split(',') }),
    ...(patchKey && { patchMergeKey: patchKey }),
    ...(list && { listType: list }),
    ...(listKeys && { listMapKeys: listKeys.split(',') }),
    ...(map && { mapType: map }),
    ...(omitempty !== undefined && !keepsEmpty && { omitEmpty: true })
  } as Schema
}

const scalars: Readonly<Record<string, Schema>> = {
  '[]byte': { type: 'string', format: 'byte' },
  'interface{}': { preserveUnknownFields: true },
  any: { preserveUnknownFields: true },
  bool: { type: 'boolean' },
  float64: { type: 'number', format: 'double' },
  int32: { type: 'integer', format: 'int32' },
  int64: { type: 'integer', format: 'int64' },
  string: { type: 'string' }
}

/** Formats a type name as Go prints it, such as `v1.PullPolicy`. */
export const goTypeOf = (type: string): string => type.replace(/\w+\//g, '')

export function typeSchema(type: string, types: ApiTypes): Schema {
  if (scalars[type] !== undefined) return scalars[type]
  if (type.startsWith('*')) return typeSchema(type.slice(1), types)
  if (type.startsWith('[]')) return { type: 'array', items: typeSchema(type.slice(2), types) }
  const [, key, value] = /^map\[(.*?)\](.*)/.exec(type) ?? []
  if (value !== undefined)
    return {
      type: 'object',
      additionalProperties: typeSchema(value, types),
      ...(key !== 'string' && { goType: goTypeOf(type) })
    }
  const named = types.get(type)?.attributes
  if (named === undefined && customJsonSchemas[modelName(type)] === undefined)
    throw new Error(`models: the type ${type} is unknown`)
  if (named?.type === undefined) return { ref: modelName(type) }
  return {
    ...typeSchema(named.type, types),
    goType: goTypeOf(type),
    ...(named.enum && { enum: named.enum.split('|') })
  }
}

/** Zero values of the types that have a custom JSON encoding, where that value is not null. */
const customJsonZeros: Readonly<Record<string, unknown>> = {
  'resource.Quantity': '0',
  'intstr.IntOrString': 0,
  'meta/v1.Duration': '0s'
}
const scalarZeros: Readonly<Record<string, unknown>> = { string: '', boolean: false, integer: 0, number: 0 }

/** Whether a value of the type can be nil. */
export function isNullable(type: string, types: ApiTypes): boolean {
  const { ref, type: kind = '', format } = typeSchema(type, types)
  return type.startsWith('*') || format === 'byte' || (ref === undefined && !(kind in scalarZeros))
}

/** Returns the value that encoding/json writes for an unset field, or undefined if it omits the field. */
function encodedZeroValue({ type = '', omitempty, omitzero }: TypeAttributes, types: ApiTypes): unknown {
  if (omitzero !== undefined) return undefined
  if (isNullable(type, types)) return omitempty === undefined ? null : undefined
  const schema = typeSchema(type, types)
  if (schema.ref !== undefined) return customJsonSchemas[schema.ref] ? (customJsonZeros[type] ?? null) : {}
  return omitempty === undefined ? scalarZeros[schema.type ?? ''] : undefined
}

/**
 * Returns the class names that the JavaScript client may use for a type. The client adds the group if two groups share
 * the name, and may know a recent type only in its alpha or beta version.
 */
function classNames(short: string): string[] {
  const [group, version, name] = short.split(/[/.]/).map(word => word.charAt(0).toUpperCase() + word.slice(1))
  return [`${group}${version}`, version, 'V1beta1', 'V1alpha3', 'V1alpha1'].map(prefix => `${prefix}${name}`)
}
