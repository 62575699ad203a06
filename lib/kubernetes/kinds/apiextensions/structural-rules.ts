// Checks that a CRD's schema is structural. The type of every value must be declared outside of `anyOf`, `allOf`,
// `oneOf` and `not`, so that the server can prune and apply defaults without trying alternatives
// (apiextensions-apiserver, pkg/apiserver/schema/validation.go and complete.go).

import { getOwn } from '../../../runtime/std/index.js'
import { deepEqual, type FieldError, field } from '../../object/index.js'
import { Faults } from '../faults.js'
import { itemsOf, type JsonSchema, valuesOf } from './json-schema.js'
import { patternFault } from './objects/patterns.js'
import { isPlain } from './schema-shape.js'

type Level = 'root' | 'item' | 'field'

const missingType: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  item: 'must not be empty for specified array items',
  field: 'must not be empty for specified object fields'
}

const integerOrString = [{ type: 'integer' }, { type: 'string' }]
const isEitherPattern = (alternatives: readonly JsonSchema[] | undefined): boolean => deepEqual(alternatives, integerOrString)

/** `path` is the schema's location in the CRD. */
export function structuralFaults(schema: JsonSchema, path: string): readonly FieldError[] {
  const faults = new Faults(path)
  checkStructure(faults, schema, 'root')
  checkJunctors(faults, schema, (one, part) => checkComplete(one, part, schema, path))
  return faults.errors.sort((a, b) => (field.fieldErrorText(a) < field.fieldErrorText(b) ? -1 : 1))
}

function within(faults: Faults, step: string, check: () => void): void {
  faults.enter(step)
  check()
  faults.leave()
}

function checkStructure(faults: Faults, schema: JsonSchema, level: Level): void {
  if (level !== 'root' && isPlain(schema)) return
  const { type = '', properties = {}, additionalProperties } = schema
  const items = itemsOf(schema)
  const values = valuesOf(schema)
  if (type === 'array' && schema.items === undefined) faults.required('items', 'must be specified')
  if (items !== undefined) within(faults, 'items', () => checkStructure(faults, items, 'item'))
  for (const name in properties)
    within(faults, `properties[${name}]`, () => checkStructure(faults, properties[name] as JsonSchema, 'field'))
  if (additionalProperties !== undefined && level === 'root') faults.forbidden('additionalProperties', 'must not be used at the root')
  if (values !== undefined) within(faults, 'additionalProperties', () => checkStructure(faults, values, 'field'))
  checkExtensions(faults, schema)
  checkValidation(faults, schema, isEitherPattern(schema.anyOf), isEitherPattern(schema.allOf?.[0]?.anyOf))
  checkType(faults, schema, level)
  checkHeader(faults, schema, level)
}

function checkExtensions(faults: Faults, schema: JsonSchema): void {
  if (schema['x-kubernetes-int-or-string'] !== true) return
  for (const name of ['x-kubernetes-preserve-unknown-fields', 'x-kubernetes-embedded-resource'] as const) {
    if (schema[name] === true) faults.invalid(name, true, 'must be false if x-kubernetes-int-or-string is true')
  }
}

function checkType(faults: Faults, schema: JsonSchema, level: Level): void {
  const { type = '', additionalProperties, properties } = schema
  const isEmbedded = schema['x-kubernetes-embedded-resource'] === true
  const keepsUnknown = schema['x-kubernetes-preserve-unknown-fields'] === true
  if (isEmbedded && type !== 'object') {
    const detail = 'must be object if x-kubernetes-embedded-resource is true'
    if (type === '') faults.required('type', detail)
    else faults.invalid('type', type, detail)
  } else if (type === '' && schema['x-kubernetes-int-or-string'] !== true && !keepsUnknown) faults.required('type', missingType[level])
  if (isEmbedded && additionalProperties !== undefined) {
    faults.forbidden('additionalProperties', 'must not be used if x-kubernetes-embedded-resource is set')
  }
  if (level === 'root' && type !== '' && type !== 'object') faults.invalid('type', type, 'must be object at the root')
  if (isEmbedded && !keepsUnknown && Object.keys(properties ?? {}).length === 0) {
    const detail = 'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields'
    faults.required('properties', detail)
  }
}

/** A schema may restrict only the names in the metadata. The rest is the same for every object. */
function checkHeader(faults: Faults, schema: JsonSchema, level: Level): void {
  const isObject = level === 'root' || schema['x-kubernetes-embedded-resource'] === true
  const { kind, apiVersion, metadata } = schema.properties ?? {}
  if (isObject) {
    for (const [name, part] of Object.entries({ kind, apiVersion })) {
      if (part !== undefined && part.type !== 'string') faults.invalid(`properties[${name}].type`, part.type ?? '', 'must be string')
    }
    if (metadata !== undefined && metadata.type !== 'object') {
      faults.invalid('properties[metadata].type', metadata.type ?? '', 'must be object')
    }
  }
  if (metadata === undefined || level !== 'root') return
  const { type: _type, properties = {}, default: _default, description, ...rest } = metadata
  const isRestricted = Object.keys(properties).every(name => name === 'name' || name === 'generateName')
  if (isRestricted && description === undefined && Object.keys(rest).length === 0) return
  const detail = 'must not specify anything other than name and generateName, but metadata is implicitly specified'
  faults.forbidden('properties[metadata]', detail)
}

/** Calls `check` for each subschema under `anyOf`, `allOf`, `oneOf` and `not`, tracking its path. */
function checkJunctors(faults: Faults, schema: JsonSchema, check: (faults: Faults, part: JsonSchema, name: string) => void): void {
  for (const name of ['anyOf', 'allOf', 'oneOf'] as const) {
    for (const [index, part] of (schema[name] ?? []).entries()) {
      const step = `${name}[${index}]`
      within(faults, step, () => check(faults, part, step))
    }
  }
  const { not } = schema
  if (not !== undefined) within(faults, 'not', () => check(faults, not, 'not'))
}

/**
 * `skipsAny` and `skipsFirst` exempt the integer-or-string pattern in `anyOf` and in `allOf[0].anyOf`. It is the only
 * way in which alternatives may declare types.
 */
function checkValidation(faults: Faults, schema: JsonSchema, skipsAny: boolean, skipsFirst: boolean): void {
  checkJunctors(faults, schema, (_, part, name) => {
    if (skipsAny && name.startsWith('anyOf')) return
    checkNested(faults, part, skipsFirst && name === 'allOf[0]')
  })
  if (schema.pattern === undefined || schema.pattern === '') return
  const fault = patternFault(schema.pattern)
  if (fault !== undefined) faults.invalid('pattern', schema.pattern, `must be a valid regular expression, but isn't: ${fault}`)
}

const forbidden: readonly (readonly [keyof JsonSchema, string])[] = [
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

function checkNested(faults: Faults, schema: JsonSchema, skipsAny: boolean): void {
  checkValidation(faults, schema, skipsAny, false)
  const items = itemsOf(schema)
  if (items !== undefined) within(faults, 'items', () => checkNested(faults, items, false))
  for (const [name, part] of Object.entries(schema.properties ?? {})) {
    within(faults, `properties[${name}]`, () => checkNested(faults, part, false))
  }
  for (const [name, detail] of forbidden) {
    const value = schema[name]
    const isSaid = value !== undefined && value !== '' && value !== false && !(Array.isArray(value) && value.length === 0)
    if (isSaid) faults.forbidden(name, detail)
  }
  if (schema.properties?.metadata !== undefined) faults.forbidden('properties[metadata]', 'must not be specified in a nested context')
}

/** Checks that every field or item that `schema` constrains is also declared in `structure`. `path` is the location of `structure`. */
function checkComplete(faults: Faults, schema: JsonSchema, structure: JsonSchema, path: string): void {
  checkJunctors(faults, schema, (one, part) => checkComplete(one, part, structure, path))
  const items = itemsOf(schema)
  const known = itemsOf(structure)
  if (items !== undefined) {
    const place = `${path}.items`
    within(faults, 'items', () => {
      if (known === undefined) faults.errors.push(field.required(place, `because it is defined in ${faults.path('')}`))
      else checkComplete(faults, items, known, place)
    })
  }
  for (const [name, part] of Object.entries(schema.properties ?? {})) {
    const own = getOwn(structure.properties, name)
    const place = `${path}.properties[${name}]`
    within(faults, `properties[${name}]`, () => {
      if (own === undefined) faults.errors.push(field.required(place, `because it is defined in ${faults.path('')}`))
      else checkComplete(faults, part, own, place)
    })
  }
}
