// Validates the keywords in a CRD's schema. CEL rules are validated separately. This follows
// `ValidateCustomResourceDefinitionOpenAPISchema` (apiextensions-apiserver, pkg/apis/apiextensions/validation).

import { getOwn } from '../../../runtime/std/index.js'
import type { FieldError } from '../../object/index.js'
import { Faults } from '../faults.js'
import { itemsOf, type JsonSchema, partsOf } from './json-schema.js'
import { isPlain } from './schema-shape.js'

/** The position of a schema in the tree, because some keywords are forbidden only in certain positions. */
interface Around {
  readonly isRoot: boolean
  readonly isInMetadata: boolean
  /** If defaults are forbidden here, this is the reason for the error message. */
  readonly noDefault?: string
}

const types = ['array', 'boolean', 'integer', 'number', 'object', 'string']
const header = ['metadata', 'kind', 'apiVersion']
const unsupported = ['id', 'additionalItems', 'patternProperties', 'definitions', 'dependencies', '$ref'] as const
/** No realistic schema is nested this deeply. */
export const schemaDepthMax = 100

export function schemaFaults(schema: JsonSchema, path: string): readonly FieldError[] {
  const faults = new Faults(path)
  checkSchema(faults, schema, { isRoot: true, isInMetadata: false }, 0)
  return faults.errors
}

function checkSchema(faults: Faults, schema: JsonSchema, around: Around, depth: number): void {
  if (depth > schemaDepthMax) return faults.forbidden('', `must not be nested deeper than ${schemaDepthMax} levels`)
  checkWords(faults, schema, around)
  if (schema.uniqueItems === true) {
    faults.forbidden('uniqueItems', 'uniqueItems cannot be set to true since the runtime complexity becomes quadratic')
  }
  const { additionalProperties, properties = {} } = schema
  if (Object.keys(properties).length > 0 && additionalProperties !== undefined && additionalProperties !== true) {
    faults.forbidden('additionalProperties', 'additionalProperties and properties are mutual exclusive')
  }
  checkMapType(faults, schema)
  checkListType(faults, schema)
  for (const [step, part] of partsOf(schema)) {
    if (isPlain(part)) continue
    faults.enter(step)
    checkSchema(faults, part, aroundOf(step, schema, around), depth + 1)
    faults.leave()
  }
}

function aroundOf(step: string, schema: JsonSchema, { isRoot, isInMetadata, noDefault }: Around): Around {
  const inherited = { isRoot: false, isInMetadata, ...(noDefault === undefined ? {} : { noDefault }) }
  if (step === 'additionalProperties' && isInMetadata) {
    return { ...inherited, noDefault: 'inside additionalProperties applying to object metadata' }
  }
  const name = step.startsWith('properties[') ? step.slice('properties['.length, -1) : ''
  if (!header.includes(name) || !(isRoot || schema['x-kubernetes-embedded-resource'] === true)) return inherited
  return { ...inherited, isInMetadata: true, ...(isRoot ? { noDefault: `in top-level ${name}` } : {}) }
}

function checkWords(faults: Faults, schema: JsonSchema, { isInMetadata, noDefault }: Around): void {
  const { type = '' } = schema
  if (type !== '' && !types.includes(type)) faults.notSupported('type', type, types)
  if (schema.default !== undefined && noDefault !== undefined) faults.forbidden('default', `must not be set ${noDefault}`)
  for (const word of unsupported) if (schema[word] !== undefined) faults.forbidden(word, `${word} is not supported`)
  if (type === 'null') faults.forbidden('type', 'type cannot be set to null, use nullable as an alternative')
  if (Array.isArray(schema.items)) faults.forbidden('items', 'items must be a schema object and not an array')
  if (isInMetadata && schema['x-kubernetes-embedded-resource'] === true) {
    faults.forbidden('x-kubernetes-embedded-resource', 'must not be used inside of resource meta')
  }
  if (schema['x-kubernetes-preserve-unknown-fields'] === false) {
    faults.invalid('x-kubernetes-preserve-unknown-fields', false, 'must be true or undefined')
  }
}

function checkMapType(faults: Faults, schema: JsonSchema): void {
  const mapType = schema['x-kubernetes-map-type']
  if (mapType === undefined) return
  checkTypeIs(faults, schema, 'object', 'must be object if x-kubernetes-map-type is specified')
  if (mapType !== 'atomic' && mapType !== 'granular') faults.notSupported('x-kubernetes-map-type', mapType, ['atomic', 'granular'])
}

function checkTypeIs(faults: Faults, { type = '' }: JsonSchema, wanted: string, detail: string): void {
  if (type === '') faults.required('type', detail)
  else if (type !== wanted) faults.invalid('type', type, detail)
}

function checkListType(faults: Faults, schema: JsonSchema): void {
  const listType = schema['x-kubernetes-list-type']
  const keys = schema['x-kubernetes-list-map-keys'] ?? []
  if (keys.length > 0 && listType !== 'map') {
    const detail = 'must be map if x-kubernetes-list-map-keys is non-empty'
    if (listType === undefined) faults.required('x-kubernetes-list-type', detail)
    else faults.invalid('x-kubernetes-list-type', listType, detail)
  }
  if (listType === undefined) return
  checkTypeIs(faults, schema, 'array', 'must be array if x-kubernetes-list-type is specified')
  if (!['atomic', 'set', 'map'].includes(listType)) faults.notSupported('x-kubernetes-list-type', listType, ['atomic', 'set', 'map'])
  const items = itemsOf(schema)
  if (listType === 'set' && items !== undefined && schema.type === 'array') checkSetItems(faults, items)
  if (listType === 'map') checkMapItems(faults, schema, items, keys)
  if ((listType === 'set' || listType === 'map') && items?.nullable === true) {
    faults.forbidden('items.nullable', `cannot be nullable when x-kubernetes-list-type is ${listType}`)
  }
}

function checkSetItems(faults: Faults, items: JsonSchema): void {
  const detail = 'must be atomic as item of a list with x-kubernetes-list-type=set'
  const listType = items['x-kubernetes-list-type']
  if (items.type === 'array' && listType !== undefined && listType !== 'atomic') {
    faults.invalid('items.x-kubernetes-list-type', listType, detail)
  }
  if (items.type === 'object' && items['x-kubernetes-map-type'] !== 'atomic') {
    faults.invalid('items.x-kubernetes-map-type', listType ?? null, detail)
  }
}

function checkMapItems(faults: Faults, schema: JsonSchema, items: JsonSchema | undefined, keys: readonly string[]): void {
  if (keys.length === 0) faults.required('x-kubernetes-list-map-keys', 'must not be empty if x-kubernetes-list-type is map')
  if (schema.items === undefined) faults.required('items', 'must have a schema if x-kubernetes-list-type is map')
  if (items === undefined) return
  if (items.type !== 'object') {
    return faults.invalid('items.type', items.type ?? '', "must be object if parent array's x-kubernetes-list-type is map")
  }
  for (const [index, key] of keys.entries()) {
    const part = getOwn(items.properties, key)
    if (faults.isRepeated(keys, index)) faults.invalid('x-kubernetes-list-map-keys', keys, 'must not contain duplicate entries')
    if (part === undefined) {
      faults.invalid('x-kubernetes-list-map-keys', keys, 'entries must all be names of item properties')
      continue
    }
    const place = `items.properties[${key}]`
    if (part.type === 'array' || part.type === 'object') {
      faults.invalid(`${place}.type`, items.type, "must be a scalar type if parent array's x-kubernetes-list-type is map")
    }
    if (items.required?.includes(key) !== true && part.default === undefined) {
      const detail = 'this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property'
      faults.required(`${place}.default`, detail)
    }
    if (part.nullable === true) {
      faults.forbidden(`${place}.nullable`, 'this property is in x-kubernetes-list-map-keys, so it cannot be nullable')
    }
  }
}
