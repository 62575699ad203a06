// Checks an applied configuration against its type's schema before it is merged.
//
// Unknown fields, duplicate keys in associative lists and values of the wrong type are reported with upstream's
// messages (typed/validate.go of sigs.k8s.io/structured-merge-diff). Required fields and formats are not checked.

import { isMap } from '../compare-clone-and-validate-metadata.js'
import { goSyntax, goText, goType } from '../go-format.js'
import type { Schema, Schemas } from '../schema.js'
import { stepText } from './field-set.js'
import { fieldSchema, isAssociative, type JsonObject, mapKeysOf, resolve, stepOf, untyped } from './schema-lookup.js'

const errorsMax = 100 // The maximum number of errors in one message.

/** Returns an error message, or undefined if the configuration is valid. */
export function validateConfiguration(value: JsonObject, schema: Schema, schemas: Schemas): string | undefined {
  const errors: string[] = []
  new Validator(schemas, errors).value(value, schema, '')
  if (errors.length === 0) return undefined
  return errors.length === 1
    ? errors[0]
    : ['errors:', ...errors.slice(0, errorsMax).map(error => `  ${error}`)].join('\n')
}

class Validator {
  readonly #schemas: Schemas
  readonly #errors: string[]

  constructor(schemas: Schemas, errors: string[]) {
    this.#schemas = schemas
    this.#errors = errors
  }

  value(value: unknown, declared: Schema, path: string): void {
    if (value === null || this.#errors.length > errorsMax) return
    const schema = resolve(declared, this.#schemas)
    if (schema === untyped) return
    const kind = valueKindOf(schema)
    if (kind === 'map' || (kind === 'any' && isMap(value))) {
      if (isMap(value)) this.#map(value, schema, path)
      else this.#addError(path, `expected map, got &{${goText(value)}}`)
    } else if (kind === 'list' || (kind === 'any' && Array.isArray(value))) {
      if (Array.isArray(value)) this.#list(value, schema, path)
      else this.#addError(path, `expected list, got &{${goText(value)}}`)
    } else {
      const error = scalarError(value, schema)
      if (error !== undefined) this.#addError(path, error)
    }
  }

  #map(map: JsonObject, schema: Schema, path: string): void {
    for (const [name, child] of Object.entries(map)) {
      const field = fieldSchema(schema, name)
      // As in upstream, only the first unknown field of each struct is reported.
      if (field === undefined) return this.#addError(`${path}.${name}`, 'field not declared in schema')
      this.value(child, field, `${path}.${name}`)
    }
  }

  #list(list: readonly unknown[], schema: Schema, path: string): void {
    const item = schema.items ?? {}
    if (!isAssociative(schema)) {
      for (const [index, child] of list.entries()) this.value(child, item, `${path}[${index}]`)
      return
    }
    const seen = new Set<string>()
    for (const [index, child] of list.entries()) {
      const step = stepOf(child, schema, this.#schemas)
      if (step === undefined) return this.#addError(path, `element ${index}: ${itemKeyError(child, schema)}`)
      if (seen.has(step)) this.#addError(path, `duplicate entries for key ${stepText(step)}`)
      seen.add(step)
      this.value(child, item, path + stepText(step))
    }
  }

  #addError(path: string, message: string): void {
    this.#errors.push(path === '' ? message : `${path}: ${message}`)
  }
}

type ValueKind = 'map' | 'list' | 'scalar' | 'any'

function valueKindOf(schema: Schema): ValueKind {
  if (schema.type === 'object' || schema.properties !== undefined) return 'map'
  if (schema.type === 'array') return 'list'
  return schema.type === undefined && schema.intOrString !== true ? 'any' : 'scalar'
}

function scalarError(value: unknown, schema: Schema): string | undefined {
  const isScalar = typeof value !== 'object'
  switch (schema.type) {
    case 'integer':
    case 'number':
      return typeof value === 'number' || typeof value === 'bigint'
        ? undefined
        : `expected numeric (int or float), got ${goType(value)}`
    case 'boolean':
      return typeof value === 'boolean' ? undefined : `expected boolean, got &{${goText(value)}}`
    case 'string':
      // Formatted types such as quantities and times accept any scalar, because some can be written as numbers.
      if (schema.format !== undefined && schema.format !== 'byte') break
      return typeof value === 'string'
        ? undefined
        : `expected string, got &value.valueUnstructured{Value:${goSyntax(value)}}`
  }
  return isScalar ? undefined : `expected any scalar, got &{${goText(value)}}`
}

function itemKeyError(item: unknown, list: Schema): string {
  const keys = mapKeysOf(list)
  if (keys === undefined) {
    if (item === null) return "associative list without keys has an element that's an explicit null"
    return Array.isArray(item)
      ? 'not supported: associative list with lists as elements'
      : "associative list without keys has an element that's a map type"
  }
  if (item === null) return 'associative list with keys may not have a null element'
  if (!isMap(item)) return 'associative list with keys may not have non-map elements'
  const names = keys.map(name => JSON.stringify(name)).join(' ')
  return `associative list with keys has an element that omits all key fields [${names}] (and doesn't have default values for any key fields)`
}
