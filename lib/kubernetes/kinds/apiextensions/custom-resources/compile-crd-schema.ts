// Compiles a CRD's schema into the internal form that the server uses for pruning, defaulting and validation. It has no
// descriptions, and server-side apply reads it just like the schemas of built-in kinds.

import type { Schema } from '../../../object/index.js'
import { itemSchemaOf, type JsonSchema, mapValueSchemaOf } from '../json-schema.js'

export interface ObjectSchema extends Schema {
  readonly properties?: Readonly<Record<string, ObjectSchema>>
  readonly additionalProperties?: ObjectSchema
  readonly items?: ObjectSchema
  /** The value may be null. */
  readonly nullable?: true
  /** The value is an embedded API object with its own metadata. */
  readonly isEmbedded?: true
  /** Only the declared properties are allowed (`additionalProperties: false`). */
  readonly isClosed?: true
  /** A nested schema has a default. */
  readonly hasDefaults?: true
  /** This schema or a nested one is a list of type `set` or `map`, whose items must be unique. */
  readonly hasIdentities?: true
  /** This schema or a nested one is an embedded object. */
  readonly hasEmbedded?: true
  /**
   * The CRD's own constraints on the metadata of a root or embedded object, such as on its name. They apply in addition
   * to the standard metadata schema.
   */
  readonly ofMetadata?: ObjectSchema
  /** The constraints on the value itself, other than its type and the schemas of its children. */
  readonly rules?: ValueConstraints
}

export type ValueConstraints = Pick<
  JsonSchema,
  | 'enum'
  | 'exclusiveMaximum'
  | 'exclusiveMinimum'
  | 'maximum'
  | 'maxItems'
  | 'maxLength'
  | 'maxProperties'
  | 'minimum'
  | 'minItems'
  | 'minLength'
  | 'minProperties'
  | 'multipleOf'
  | 'pattern'
> & {
  readonly allOf?: readonly ObjectSchema[]
  readonly anyOf?: readonly ObjectSchema[]
  readonly oneOf?: readonly ObjectSchema[]
  readonly not?: ObjectSchema
}

const constraintKeywords = [
  'exclusiveMaximum',
  'exclusiveMinimum',
  'maximum',
  'maxItems',
  'maxLength',
  'maxProperties',
  'minimum',
  'minItems',
  'minLength',
  'minProperties',
  'multipleOf',
  'pattern'
] as const

const objectMeta: ObjectSchema = { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }
const stringSchema: ObjectSchema = { type: 'string' }
const metaProperties = { apiVersion: stringSchema, kind: stringSchema, metadata: objectMeta }
/** The schema for `additionalProperties: true`. */
const anyValueSchema: ObjectSchema = { nullable: true }

/**
 * Builds the root schema. `apiVersion`, `kind` and `metadata` get their standard schemas, and the CRD's constraints on
 * the metadata are kept in `ofMetadata`.
 */
export function compileRootSchema(schema: JsonSchema | undefined): ObjectSchema {
  const root = compileSchema(schema ?? { type: 'object', 'x-kubernetes-preserve-unknown-fields': true })
  return {
    ...root,
    type: 'object',
    properties: { ...root.properties, ...metaProperties },
    ...metadataSchemaOf(schema)
  }
}

function metadataSchemaOf(schema: JsonSchema | undefined): Pick<ObjectSchema, 'ofMetadata'> {
  const metadataSchema = schema?.properties?.metadata
  return metadataSchema?.properties === undefined ? {} : { ofMetadata: compileSchema(metadataSchema) }
}

export function compileSchema(json: JsonSchema): ObjectSchema {
  const isEmbedded = json['x-kubernetes-embedded-resource'] === true
  const items = itemSchemaOf(json)
  const values = mapValueSchemaOf(json)
  const compiled: ObjectSchema = {
    ...(json.properties === undefined && !isEmbedded ? {} : { properties: propertiesOf(json, isEmbedded) }),
    ...(json.additionalProperties === true ? { additionalProperties: anyValueSchema } : {}),
    ...(values === undefined ? {} : { additionalProperties: compileSchema(values) }),
    ...(json.additionalProperties === false ? { isClosed: true } : {}),
    ...(items === undefined ? {} : { items: compileSchema(items) }),
    ...(json.type === undefined || json.type === '' ? {} : { type: json.type as Exclude<Schema['type'], undefined> }),
    ...(json.format === undefined ? {} : { format: json.format }),
    ...(json.required === undefined ? {} : { required: json.required }),
    ...(json.nullable === true ? { nullable: true } : {}),
    ...(json.default === undefined || json.default === null ? {} : { default: json.default }),
    ...(isEmbedded ? { isEmbedded, ...metadataSchemaOf(json) } : {}),
    ...extensionsOf(json)
  }
  const rules = constraintsOf(json)
  return { ...compiled, ...subtreeFlagsOf(compiled), ...(rules === undefined ? {} : { rules }) }
}

function propertiesOf({ properties = {} }: JsonSchema, isEmbedded: boolean): Record<string, ObjectSchema> {
  const compiledProperties = Object.fromEntries(
    Object.entries(properties).map(([name, subschema]) => [name, compileSchema(subschema)])
  )
  return isEmbedded ? { ...metaProperties, ...compiledProperties, metadata: objectMeta } : compiledProperties
}

function extensionsOf(json: JsonSchema): Schema {
  const listType = json['x-kubernetes-list-type']
  const mapType = json['x-kubernetes-map-type']
  const keys = json['x-kubernetes-list-map-keys']
  return {
    ...(json['x-kubernetes-int-or-string'] === true ? { intOrString: true } : {}),
    ...(json['x-kubernetes-preserve-unknown-fields'] === true ? { preserveUnknownFields: true } : {}),
    ...(listType === 'atomic' || listType === 'set' || listType === 'map' ? { listType } : {}),
    ...(mapType === 'atomic' || mapType === 'granular' ? { mapType } : {}),
    ...(keys === undefined ? {} : { listMapKeys: keys })
  }
}

function constraintsOf(json: JsonSchema): ValueConstraints | undefined {
  const rules: Record<string, unknown> = {}
  for (const name of constraintKeywords) if (json[name] !== undefined) rules[name] = json[name]
  if (json.enum !== undefined && json.enum.length > 0) rules.enum = json.enum
  for (const name of ['allOf', 'anyOf', 'oneOf'] as const) {
    const subschemas = json[name]
    if (subschemas !== undefined && subschemas.length > 0) rules[name] = subschemas.map(compileSchema)
  }
  if (json.not !== undefined) rules.not = compileSchema(json.not)
  return Object.keys(rules).length === 0 ? undefined : (rules as ValueConstraints)
}

/** Computes flags that summarize the subtree, so that traversals can skip subtrees with nothing to do. */
function subtreeFlagsOf(schema: ObjectSchema): ObjectSchema {
  const subschemas = [...Object.values(schema.properties ?? {}), schema.additionalProperties, schema.items].filter(
    subschema => subschema !== undefined
  )
  const has = (name: 'hasDefaults' | 'hasIdentities' | 'hasEmbedded'): boolean =>
    subschemas.some(subschema => subschema[name] === true)
  const isAssociative = schema.listType === 'set' || schema.listType === 'map'
  return {
    ...(has('hasDefaults') || subschemas.some(subschema => subschema.default !== undefined)
      ? { hasDefaults: true }
      : {}),
    ...(has('hasIdentities') || isAssociative ? { hasIdentities: true } : {}),
    ...(has('hasEmbedded') || schema.isEmbedded === true ? { hasEmbedded: true } : {})
  }
}
