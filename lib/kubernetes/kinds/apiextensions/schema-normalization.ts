// Normalizes a CRD's schema and checks the type of each keyword's value. The generated schemas cover this only down to
// the first `items` or `additionalProperties`, below which upstream uses custom decoders.
//
// A schema can be a megabyte in size, and mostly consists of fields with little more than a type and a description.
// Such subschemas are marked as trivial, so that later validation passes can skip them.

import { type FieldError, field, isMap } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import type { JsonSchema } from './json-schema.js'

type KeywordType =
  | 'string'
  | 'number'
  | 'boolean'
  | 'strings'
  | 'any'
  | 'list'
  | 'rules'
  | 'schema'
  | 'schemas'
  | 'map'
  | 'schema or list'
  | 'schema or bool'

const keywordTypes: Readonly<Record<keyof JsonSchema, KeywordType>> = {
  $ref: 'string',
  additionalItems: 'schema or bool',
  additionalProperties: 'schema or bool',
  allOf: 'schemas',
  anyOf: 'schemas',
  default: 'any',
  definitions: 'map',
  dependencies: 'any',
  description: 'string',
  enum: 'list',
  exclusiveMaximum: 'boolean',
  exclusiveMinimum: 'boolean',
  format: 'string',
  id: 'string',
  items: 'schema or list',
  maximum: 'number',
  maxItems: 'number',
  maxLength: 'number',
  maxProperties: 'number',
  minimum: 'number',
  minItems: 'number',
  minLength: 'number',
  minProperties: 'number',
  multipleOf: 'number',
  not: 'schema',
  nullable: 'boolean',
  oneOf: 'schemas',
  pattern: 'string',
  patternProperties: 'map',
  properties: 'map',
  required: 'strings',
  title: 'string',
  type: 'string',
  uniqueItems: 'boolean',
  'x-kubernetes-embedded-resource': 'boolean',
  'x-kubernetes-int-or-string': 'boolean',
  'x-kubernetes-list-map-keys': 'strings',
  'x-kubernetes-list-type': 'string',
  'x-kubernetes-map-type': 'string',
  'x-kubernetes-preserve-unknown-fields': 'boolean',
  'x-kubernetes-validations': 'rules'
}
// Upstream's Go type has these keywords, but we do not use them.
const ignoredKeywords: ReadonlySet<string> = new Set(['$schema', 'example', 'externalDocs'])

const trivialSchemas = new WeakSet<object>()
const trivialKeywords: ReadonlySet<string> = new Set([
  'type',
  'description',
  'properties',
  'items',
  'required',
  'enum',
  'maximum',
  'minimum'
])
const scalars: ReadonlySet<unknown> = new Set(['boolean', 'integer', 'number', 'string'])

/** The result is meaningful only after `normalizeSchema` has processed the schema. */
export const isTrivialSchema = (schema: JsonSchema): boolean => trivialSchemas.has(schema)

/**
 * Reduces the schema in place to what Go's decoder would produce. It removes nulls and unknown keywords, and rounds
 * numbers to float64. Values of the wrong type are kept and reported.
 */
export function normalizeSchema(schema: unknown, path: string): readonly FieldError[] {
  const normalizer = new SchemaNormalizer(path)
  normalizer.schema(schema)
  return normalizer.validator.errors
}

class SchemaNormalizer {
  readonly validator: FieldValidator

  constructor(path: string) {
    this.validator = new FieldValidator(path)
  }

  /** Normalizes a schema and returns whether it is trivial. */
  schema(schema: unknown): boolean {
    if (!isMap(schema)) return this.#reject(schema, 'schema')
    let isTrivial = true
    for (const keyword in schema) {
      const value = schema[keyword]
      const keywordType = Object.hasOwn(keywordTypes, keyword) ? keywordTypes[keyword as keyof JsonSchema] : undefined
      if (value === null || (keywordType === undefined && !ignoredKeywords.has(keyword))) {
        delete schema[keyword]
        continue
      }
      if (keywordType === 'number' && typeof value === 'bigint') {
        // The field is a float64 in Go, but some CRDs use the largest int64 as their `maximum`.
        schema[keyword] = Number(value)
        continue
      }
      if (keywordType !== undefined) isTrivial = this.#visitKeyword(keyword, value, keywordType) && isTrivial
      if (!trivialKeywords.has(keyword)) isTrivial = false
    }
    const { type, properties, items } = schema
    if (!(scalars.has(type) || (type === 'object' && properties !== undefined) || (type === 'array' && isMap(items))))
      return false
    if (isTrivial) trivialSchemas.add(schema)
    return isTrivial
  }

  #visitKeyword(step: string, value: unknown, keywordType: KeywordType): boolean {
    if (typeof value === keywordType) return true
    this.validator.enter(step)
    const isTrivial = this.#visitValue(value, keywordType)
    this.validator.leave()
    return isTrivial
  }

  #visitValue(value: unknown, keywordType: KeywordType): boolean {
    switch (keywordType) {
      case 'any':
        return true
      case 'list':
        return Array.isArray(value) || this.#reject(value, keywordType)
      case 'strings':
        return (
          (Array.isArray(value) && value.every(item => typeof item === 'string')) || this.#reject(value, keywordType)
        )
      case 'rules':
        return (Array.isArray(value) && value.every(isRule)) || this.#reject(value, keywordType)
      case 'map':
        return isMap(value) ? this.#visitSubschemas(value) : this.#reject(value, keywordType)
      case 'schema or bool':
        return typeof value === 'boolean' || this.schema(value)
      case 'schema':
        return this.schema(value)
      case 'schemas':
      case 'schema or list':
        if (Array.isArray(value)) return this.#visitSubschemas(value)
        return keywordType === 'schemas' ? this.#reject(value, keywordType) : this.schema(value)
      default:
        return this.#reject(value, keywordType)
    }
  }

  #visitSubschemas(subschemas: Readonly<Record<string, unknown>> | readonly unknown[]): boolean {
    let isTrivial = true
    for (const name in subschemas) {
      this.validator.enter(`[${name}]`)
      isTrivial = this.schema((subschemas as Readonly<Record<string, unknown>>)[name]) && isTrivial
      this.validator.leave()
    }
    return isTrivial
  }

  #reject(value: unknown, keywordType: KeywordType): false {
    this.validator.errors.push(field.typeInvalid(this.validator.path(''), value, `must be of type ${keywordType}`))
    return false
  }
}

function isRule(rule: unknown): boolean {
  if (!isMap(rule) || typeof rule.rule !== 'string') return false
  return Object.entries(rule).every(
    ([name, value]) => typeof value === (name === 'optionalOldSelf' ? 'boolean' : 'string')
  )
}
