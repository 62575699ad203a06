// Checks that a CRD's schema is structural. The type of every value must be declared outside of `anyOf`, `allOf`,
// `oneOf` and `not`, so that the server can prune and apply defaults without trying alternatives
// (apiextensions-apiserver, pkg/apiserver/schema/validation.go and complete.go).

import { getOwn } from '../../../runtime/std/index.js'
import { deepEqual, type FieldError, field } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { validatePattern } from './custom-resources/regex-patterns.js'
import { itemSchemaOf, type JsonSchema, mapValueSchemaOf } from './json-schema.js'
import { isTrivialSchema } from './schema-normalization.js'

type Level = 'root' | 'item' | 'field'

const missingType: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  item: 'must not be empty for specified array items',
  field: 'must not be empty for specified object fields'
}

const integerOrString = [{ type: 'integer' }, { type: 'string' }]
const isIntOrStringPattern = (alternatives: readonly JsonSchema[] | undefined): boolean =>
  deepEqual(alternatives, integerOrString)

/** `path` is the schema's location in the CRD. */
export function validateStructural(schema: JsonSchema, path: string): readonly FieldError[] {
  const validator = new FieldValidator(path)
  checkStructure(validator, schema, 'root')
  checkJunctors(validator, schema, (inner, subschema) => checkComplete(inner, subschema, schema, path))
  return validator.errors.sort((a, b) => (field.fieldErrorText(a) < field.fieldErrorText(b) ? -1 : 1))
}

function within(validator: FieldValidator, segment: string, check: () => void): void {
  validator.enter(segment)
  check()
  validator.leave()
}

function checkStructure(validator: FieldValidator, schema: JsonSchema, level: Level): void {
  if (level !== 'root' && isTrivialSchema(schema)) return
  const { type = '', properties = {}, additionalProperties } = schema
  const items = itemSchemaOf(schema)
  const values = mapValueSchemaOf(schema)
  if (type === 'array' && schema.items === undefined) validator.required('items', 'must be specified')
  if (items !== undefined) within(validator, 'items', () => checkStructure(validator, items, 'item'))
  for (const name in properties)
    within(validator, `properties[${name}]`, () => checkStructure(validator, properties[name] as JsonSchema, 'field'))
  if (additionalProperties !== undefined && level === 'root')
    validator.forbidden('additionalProperties', 'must not be used at the root')
  if (values !== undefined) within(validator, 'additionalProperties', () => checkStructure(validator, values, 'field'))
  checkExtensions(validator, schema)
  checkValidation(validator, schema, isIntOrStringPattern(schema.anyOf), isIntOrStringPattern(schema.allOf?.[0]?.anyOf))
  checkType(validator, schema, level)
  checkMetaFields(validator, schema, level)
}

function checkExtensions(validator: FieldValidator, schema: JsonSchema): void {
  if (schema['x-kubernetes-int-or-string'] !== true) return
  for (const name of ['x-kubernetes-preserve-unknown-fields', 'x-kubernetes-embedded-resource'] as const) {
    if (schema[name] === true) validator.invalid(name, true, 'must be false if x-kubernetes-int-or-string is true')
  }
}

function checkType(validator: FieldValidator, schema: JsonSchema, level: Level): void {
  const { type = '', additionalProperties, properties } = schema
  const isEmbedded = schema['x-kubernetes-embedded-resource'] === true
  const keepsUnknown = schema['x-kubernetes-preserve-unknown-fields'] === true
  if (isEmbedded && type !== 'object') {
    const detail = 'must be object if x-kubernetes-embedded-resource is true'
    if (type === '') validator.required('type', detail)
    else validator.invalid('type', type, detail)
  } else if (type === '' && schema['x-kubernetes-int-or-string'] !== true && !keepsUnknown)
    validator.required('type', missingType[level])
  if (isEmbedded && additionalProperties !== undefined) {
    validator.forbidden('additionalProperties', 'must not be used if x-kubernetes-embedded-resource is set')
  }
  if (level === 'root' && type !== '' && type !== 'object')
    validator.invalid('type', type, 'must be object at the root')
  if (isEmbedded && !keepsUnknown && Object.keys(properties ?? {}).length === 0) {
    const detail =
      'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields'
    validator.required('properties', detail)
  }
}

/**
 * Checks the schemas of `kind`, `apiVersion` and `metadata`. In the top-level metadata, a CRD may restrict only `name`
 * and `generateName`, because the other fields are the same for every kind.
 */
function checkMetaFields(validator: FieldValidator, schema: JsonSchema, level: Level): void {
  const isObject = level === 'root' || schema['x-kubernetes-embedded-resource'] === true
  const { kind, apiVersion, metadata } = schema.properties ?? {}
  if (isObject) {
    for (const [name, subschema] of Object.entries({ kind, apiVersion })) {
      if (subschema !== undefined && subschema.type !== 'string')
        validator.invalid(`properties[${name}].type`, subschema.type ?? '', 'must be string')
    }
    if (metadata !== undefined && metadata.type !== 'object') {
      validator.invalid('properties[metadata].type', metadata.type ?? '', 'must be object')
    }
  }
  if (metadata === undefined || level !== 'root') return
  const { type: _type, properties = {}, default: _default, description, ...rest } = metadata
  const isRestricted = Object.keys(properties).every(name => name === 'name' || name === 'generateName')
  if (isRestricted && description === undefined && Object.keys(rest).length === 0) return
  const detail = 'must not specify anything other than name and generateName, but metadata is implicitly specified'
  validator.forbidden('properties[metadata]', detail)
}

/** Calls `check` for each subschema under `anyOf`, `allOf`, `oneOf` and `not`, tracking its path. */
function checkJunctors(
  validator: FieldValidator,
  schema: JsonSchema,
  check: (validator: FieldValidator, subschema: JsonSchema, name: string) => void
): void {
  for (const name of ['anyOf', 'allOf', 'oneOf'] as const) {
    for (const [index, subschema] of (schema[name] ?? []).entries()) {
      const segment = `${name}[${index}]`
      within(validator, segment, () => check(validator, subschema, segment))
    }
  }
  const { not } = schema
  if (not !== undefined) within(validator, 'not', () => check(validator, not, 'not'))
}

/**
 * `skipsAnyOf` and `skipsFirstAllOf` exempt the integer-or-string pattern in `anyOf` and in `allOf[0].anyOf`. It is the
 * only way in which alternatives may declare types.
 */
function checkValidation(
  validator: FieldValidator,
  schema: JsonSchema,
  skipsAnyOf: boolean,
  skipsFirstAllOf: boolean
): void {
  checkJunctors(validator, schema, (_, subschema, name) => {
    if (skipsAnyOf && name.startsWith('anyOf')) return
    checkNested(validator, subschema, skipsFirstAllOf && name === 'allOf[0]')
  })
  if (schema.pattern === undefined || schema.pattern === '') return
  const error = validatePattern(schema.pattern)
  if (error !== undefined)
    validator.invalid('pattern', schema.pattern, `must be a valid regular expression, but isn't: ${error}`)
}

const forbiddenInJunctors: readonly (readonly [keyof JsonSchema, string])[] = [
  ['type', 'must be empty to be structural'],
  ['additionalProperties', 'must be undefined to be structural'],
  ['default', 'must be undefined to be structural'],
  ['title', 'must be empty to be structural'],
  ['description', 'must be empty to be structural'],
  ['nullable', 'must be false to be structural'],
  ['x-kubernetes-preserve-unknown-fields', 'must be false to be structural'],
  ['x-kubernetes-embedded-resource', 'must be false to be structural'],
  ['x-kubernetes-int-or-string', 'must be false to be structural'],
  ['x-kubernetes-list-map-keys', 'must be empty to be structural'],
  ['x-kubernetes-list-type', 'must be undefined to be structural'],
  ['x-kubernetes-map-type', 'must be undefined to be structural'],
  ['x-kubernetes-validations', 'must be empty to be structural']
]

function checkNested(validator: FieldValidator, schema: JsonSchema, skipsAnyOf: boolean): void {
  checkValidation(validator, schema, skipsAnyOf, false)
  const items = itemSchemaOf(schema)
  if (items !== undefined) within(validator, 'items', () => checkNested(validator, items, false))
  for (const [name, subschema] of Object.entries(schema.properties ?? {})) {
    within(validator, `properties[${name}]`, () => checkNested(validator, subschema, false))
  }
  for (const [name, detail] of forbiddenInJunctors) {
    const value = schema[name]
    const isSet =
      value !== undefined && value !== '' && value !== false && !(Array.isArray(value) && value.length === 0)
    if (isSet) validator.forbidden(name, detail)
  }
  if (schema.properties?.metadata !== undefined)
    validator.forbidden('properties[metadata]', 'must not be specified in a nested context')
}

/**
 * Checks that every field or item that `schema` constrains is also declared in `structure`. `path` is the location of
 * `structure`.
 */
function checkComplete(validator: FieldValidator, schema: JsonSchema, structure: JsonSchema, path: string): void {
  checkJunctors(validator, schema, (inner, subschema) => checkComplete(inner, subschema, structure, path))
  const items = itemSchemaOf(schema)
  const declaredItems = itemSchemaOf(structure)
  if (items !== undefined) {
    const declaredPath = `${path}.items`
    within(validator, 'items', () => {
      if (declaredItems === undefined)
        validator.errors.push(field.required(declaredPath, `because it is defined in ${validator.path('')}`))
      else checkComplete(validator, items, declaredItems, declaredPath)
    })
  }
  for (const [name, subschema] of Object.entries(schema.properties ?? {})) {
    const declared = getOwn(structure.properties, name)
    const declaredPath = `${path}.properties[${name}]`
    within(validator, `properties[${name}]`, () => {
      if (declared === undefined)
        validator.errors.push(field.required(declaredPath, `because it is defined in ${validator.path('')}`))
      else checkComplete(validator, subschema, declared, declaredPath)
    })
  }
}
