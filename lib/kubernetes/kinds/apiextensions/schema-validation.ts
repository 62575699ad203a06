// Validates the keywords in a CRD's schema. CEL rules are validated separately. This follows
// `ValidateCustomResourceDefinitionOpenAPISchema` (apiextensions-apiserver, pkg/apis/apiextensions/validation).

import { getOwn } from '../../../runtime/std/index.js'
import type { FieldError } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { itemSchemaOf, type JsonSchema, subschemasOf } from './json-schema.js'
import { isTrivialSchema } from './schema-normalization.js'

/** The position of a schema in the tree, because some keywords are forbidden only in certain positions. */
interface SchemaContext {
  readonly isRoot: boolean
  readonly isInMetadata: boolean
  /** If defaults are forbidden here, this is the reason for the error message. */
  readonly defaultForbiddenReason?: string
}

const types = ['array', 'boolean', 'integer', 'number', 'object', 'string']
const metaFieldNames = ['metadata', 'kind', 'apiVersion']
const unsupported = ['id', 'additionalItems', 'patternProperties', 'definitions', 'dependencies', '$ref'] as const
/** No realistic schema is nested this deeply. */
export const schemaDepthMax = 100

export function validateSchemaKeywords(schema: JsonSchema, path: string): readonly FieldError[] {
  const validator = new FieldValidator(path)
  checkSchema(validator, schema, { isRoot: true, isInMetadata: false }, 0)
  return validator.errors
}

function checkSchema(validator: FieldValidator, schema: JsonSchema, context: SchemaContext, depth: number): void {
  if (depth > schemaDepthMax) return validator.forbidden('', `must not be nested deeper than ${schemaDepthMax} levels`)
  checkKeywords(validator, schema, context)
  if (schema.uniqueItems === true) {
    validator.forbidden(
      'uniqueItems',
      'uniqueItems cannot be set to true since the runtime complexity becomes quadratic'
    )
  }
  const { additionalProperties, properties = {} } = schema
  if (Object.keys(properties).length > 0 && additionalProperties !== undefined && additionalProperties !== true) {
    validator.forbidden('additionalProperties', 'additionalProperties and properties are mutual exclusive')
  }
  checkMapType(validator, schema)
  checkListType(validator, schema)
  for (const [segment, subschema] of subschemasOf(schema)) {
    if (isTrivialSchema(subschema)) continue
    validator.enter(segment)
    checkSchema(validator, subschema, childContext(segment, schema, context), depth + 1)
    validator.leave()
  }
}

function childContext(
  segment: string,
  schema: JsonSchema,
  { isRoot, isInMetadata, defaultForbiddenReason }: SchemaContext
): SchemaContext {
  const inherited = {
    isRoot: false,
    isInMetadata,
    ...(defaultForbiddenReason === undefined ? {} : { defaultForbiddenReason })
  }
  if (segment === 'additionalProperties' && isInMetadata) {
    return { ...inherited, defaultForbiddenReason: 'inside additionalProperties applying to object metadata' }
  }
  const name = segment.startsWith('properties[') ? segment.slice('properties['.length, -1) : ''
  if (!metaFieldNames.includes(name) || !(isRoot || schema['x-kubernetes-embedded-resource'] === true)) return inherited
  return { ...inherited, isInMetadata: true, ...(isRoot ? { defaultForbiddenReason: `in top-level ${name}` } : {}) }
}

function checkKeywords(
  validator: FieldValidator,
  schema: JsonSchema,
  { isInMetadata, defaultForbiddenReason }: SchemaContext
): void {
  const { type = '' } = schema
  if (type !== '' && !types.includes(type)) validator.notSupported('type', type, types)
  if (schema.default !== undefined && defaultForbiddenReason !== undefined)
    validator.forbidden('default', `must not be set ${defaultForbiddenReason}`)
  for (const keyword of unsupported)
    if (schema[keyword] !== undefined) validator.forbidden(keyword, `${keyword} is not supported`)
  if (type === 'null') validator.forbidden('type', 'type cannot be set to null, use nullable as an alternative')
  if (Array.isArray(schema.items)) validator.forbidden('items', 'items must be a schema object and not an array')
  if (isInMetadata && schema['x-kubernetes-embedded-resource'] === true) {
    validator.forbidden('x-kubernetes-embedded-resource', 'must not be used inside of resource meta')
  }
  if (schema['x-kubernetes-preserve-unknown-fields'] === false) {
    validator.invalid('x-kubernetes-preserve-unknown-fields', false, 'must be true or undefined')
  }
}

function checkMapType(validator: FieldValidator, schema: JsonSchema): void {
  const mapType = schema['x-kubernetes-map-type']
  if (mapType === undefined) return
  checkTypeIs(validator, schema, 'object', 'must be object if x-kubernetes-map-type is specified')
  if (mapType !== 'atomic' && mapType !== 'granular')
    validator.notSupported('x-kubernetes-map-type', mapType, ['atomic', 'granular'])
}

function checkTypeIs(validator: FieldValidator, { type = '' }: JsonSchema, expected: string, detail: string): void {
  if (type === '') validator.required('type', detail)
  else if (type !== expected) validator.invalid('type', type, detail)
}

function checkListType(validator: FieldValidator, schema: JsonSchema): void {
  const listType = schema['x-kubernetes-list-type']
  const keys = schema['x-kubernetes-list-map-keys'] ?? []
  if (keys.length > 0 && listType !== 'map') {
    const detail = 'must be map if x-kubernetes-list-map-keys is non-empty'
    if (listType === undefined) validator.required('x-kubernetes-list-type', detail)
    else validator.invalid('x-kubernetes-list-type', listType, detail)
  }
  if (listType === undefined) return
  checkTypeIs(validator, schema, 'array', 'must be array if x-kubernetes-list-type is specified')
  if (!['atomic', 'set', 'map'].includes(listType))
    validator.notSupported('x-kubernetes-list-type', listType, ['atomic', 'set', 'map'])
  const items = itemSchemaOf(schema)
  if (listType === 'set' && items !== undefined && schema.type === 'array') checkSetItems(validator, items)
  if (listType === 'map') checkMapItems(validator, schema, items, keys)
  if ((listType === 'set' || listType === 'map') && items?.nullable === true) {
    validator.forbidden('items.nullable', `cannot be nullable when x-kubernetes-list-type is ${listType}`)
  }
}

function checkSetItems(validator: FieldValidator, items: JsonSchema): void {
  const detail = 'must be atomic as item of a list with x-kubernetes-list-type=set'
  const listType = items['x-kubernetes-list-type']
  if (items.type === 'array' && listType !== undefined && listType !== 'atomic') {
    validator.invalid('items.x-kubernetes-list-type', listType, detail)
  }
  if (items.type === 'object' && items['x-kubernetes-map-type'] !== 'atomic') {
    validator.invalid('items.x-kubernetes-map-type', listType ?? null, detail)
  }
}

function checkMapItems(
  validator: FieldValidator,
  schema: JsonSchema,
  items: JsonSchema | undefined,
  keys: readonly string[]
): void {
  if (keys.length === 0)
    validator.required('x-kubernetes-list-map-keys', 'must not be empty if x-kubernetes-list-type is map')
  if (schema.items === undefined) validator.required('items', 'must have a schema if x-kubernetes-list-type is map')
  if (items === undefined) return
  if (items.type !== 'object') {
    return validator.invalid(
      'items.type',
      items.type ?? '',
      "must be object if parent array's x-kubernetes-list-type is map"
    )
  }
  for (const [index, key] of keys.entries()) {
    const subschema = getOwn(items.properties, key)
    if (validator.isRepeated(keys, index))
      validator.invalid('x-kubernetes-list-map-keys', keys, 'must not contain duplicate entries')
    if (subschema === undefined) {
      validator.invalid('x-kubernetes-list-map-keys', keys, 'entries must all be names of item properties')
      continue
    }
    const keyPath = `items.properties[${key}]`
    if (subschema.type === 'array' || subschema.type === 'object') {
      validator.invalid(
        `${keyPath}.type`,
        items.type,
        "must be a scalar type if parent array's x-kubernetes-list-type is map"
      )
    }
    if (items.required?.includes(key) !== true && subschema.default === undefined) {
      const detail =
        'this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property'
      validator.required(`${keyPath}.default`, detail)
    }
    if (subschema.nullable === true) {
      validator.forbidden(
        `${keyPath}.nullable`,
        'this property is in x-kubernetes-list-map-keys, so it cannot be nullable'
      )
    }
  }
}
