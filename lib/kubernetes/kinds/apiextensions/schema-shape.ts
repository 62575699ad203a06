// Normalizes a CRD's schema and checks the type of each keyword's value. The generated schemas cover this only down to
// the first `items` or `additionalProperties`, below which upstream uses custom decoders.
//
// A schema can be a megabyte in size, and mostly consists of fields with just a type and a description. Such subschemas
// are marked as trivial. They cannot fail validation, so later passes skip them.

import { type FieldError, field, isMap } from '../../object/index.js'
import { Faults } from '../faults.js'
import type { JsonSchema } from './json-schema.js'

type Form =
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

const words: Readonly<Record<keyof JsonSchema, Form>> = {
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
const others: ReadonlySet<string> = new Set(['$schema', 'example', 'externalDocs'])

const plain = new WeakSet<object>()
const plainWords: ReadonlySet<string> = new Set(['type', 'description', 'properties', 'items', 'required', 'enum', 'maximum', 'minimum'])
const scalars: ReadonlySet<unknown> = new Set(['boolean', 'integer', 'number', 'string'])

/** The result is meaningful only after `settleSchema` has processed the schema. */
export const isPlain = (schema: JsonSchema): boolean => plain.has(schema)

/**
 * Reduces the schema in place to what Go's decoder would produce. It removes nulls and unknown keywords, and rounds
 * numbers to float64. Values of the wrong type are kept and reported.
 */
export function settleSchema(schema: unknown, path: string): readonly FieldError[] {
  const settling = new Settling(path)
  settling.schema(schema)
  return settling.faults.errors
}

class Settling {
  readonly faults: Faults

  constructor(path: string) {
    this.faults = new Faults(path)
  }

  /** Normalizes a schema and returns whether it is trivial. */
  schema(schema: unknown): boolean {
    if (!isMap(schema)) return this.#refuse(schema, 'schema')
    let isPlain = true
    for (const word in schema) {
      const value = schema[word]
      const form = Object.hasOwn(words, word) ? words[word as keyof JsonSchema] : undefined
      if (value === null || (form === undefined && !others.has(word))) {
        delete schema[word]
        continue
      }
      if (form === 'number' && typeof value === 'bigint') {
        schema[word] = Number(value) // The field is a float64 in Go, but some CRDs use the largest int64 as their `maximum`.
        continue
      }
      if (form !== undefined) isPlain = this.#within(word, value, form) && isPlain
      if (!plainWords.has(word)) isPlain = false
    }
    const { type, properties, items } = schema
    if (!(scalars.has(type) || (type === 'object' && properties !== undefined) || (type === 'array' && isMap(items)))) return false
    if (isPlain) plain.add(schema)
    return isPlain
  }

  #within(step: string, value: unknown, form: Form): boolean {
    if (typeof value === form) return true
    this.faults.enter(step)
    const isPlain = this.#value(value, form)
    this.faults.leave()
    return isPlain
  }

  #value(value: unknown, form: Form): boolean {
    switch (form) {
      case 'any':
        return true
      case 'list':
        return Array.isArray(value) || this.#refuse(value, form)
      case 'strings':
        return (Array.isArray(value) && value.every(one => typeof one === 'string')) || this.#refuse(value, form)
      case 'rules':
        return (Array.isArray(value) && value.every(isRule)) || this.#refuse(value, form)
      case 'map':
        return isMap(value) ? this.#parts(value) : this.#refuse(value, form)
      case 'schema or bool':
        return typeof value === 'boolean' || this.schema(value)
      case 'schema':
        return this.schema(value)
      case 'schemas':
      case 'schema or list':
        if (Array.isArray(value)) return this.#parts(value)
        return form === 'schemas' ? this.#refuse(value, form) : this.schema(value)
      default:
        return this.#refuse(value, form)
    }
  }

  #parts(parts: Readonly<Record<string, unknown>> | readonly unknown[]): boolean {
    let isPlain = true
    for (const name in parts) {
      this.faults.enter(`[${name}]`)
      isPlain = this.schema((parts as Readonly<Record<string, unknown>>)[name]) && isPlain
      this.faults.leave()
    }
    return isPlain
  }

  #refuse(value: unknown, form: Form): false {
    this.faults.errors.push(field.typeInvalid(this.faults.path(''), value, `must be of type ${form}`))
    return false
  }
}

function isRule(rule: unknown): boolean {
  if (!isMap(rule) || typeof rule.rule !== 'string') return false
  return Object.entries(rule).every(([name, value]) => typeof value === (name === 'optionalOldSelf' ? 'boolean' : 'string'))
}
