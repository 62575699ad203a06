// Checks that each default value in a CRD schema satisfies the schema of its field (apiextensions-apiserver,
// pkg/apiserver/schema/defaulting/validation.go).

import type { Gates } from '../../gates/index.js'
import { cloneJson, type FieldError, field } from '../../object/index.js'
import { itemsOf, type JsonSchema } from './json-schema.js'
import { decodeBy } from './objects/decoding.js'
import { schemaOf } from './objects/object-schema.js'
import { embeddedFaults } from './objects/part-validation.js'
import { unrelated, valueFaults } from './objects/value-validation.js'
import { isPlain } from './schema-shape.js'

export function defaultFaults(schema: JsonSchema, path: string, gates: Gates): readonly FieldError[] {
  const faults: FieldError[] = []
  visit({ ...schema, 'x-kubernetes-embedded-resource': true }, path, faults, gates, undefined)
  return faults
}

/** Wraps a default for `apiVersion`, `kind` or a metadata field in a minimal API object, so that it can be validated as part of one. */
type Around = (value: unknown) => object

const identities = new Set(['apiVersion', 'kind', 'metadata'])

function visit(schema: JsonSchema, path: string, faults: FieldError[], gates: Gates, around: Around | undefined): void {
  if (isPlain(schema)) return
  const isObject = schema['x-kubernetes-embedded-resource'] === true
  const within = isObject ? undefined : around
  if (schema.default !== undefined)
    faults.push(...(within === undefined ? faultsOf(schema, path, gates) : faultsWithin(schema, path, within)))
  const items = itemsOf(schema)
  if (items !== undefined) visit(items, `${path}.items`, faults, gates, within && (value => within([value])))
  for (const name in schema.properties) {
    const whole: Around = value => ({ apiVersion: 'validation/v1', kind: 'Validation', [name]: value })
    const next = isObject ? (identities.has(name) ? whole : undefined) : within && ((value: unknown) => within({ [name]: value }))
    visit(schema.properties[name] as JsonSchema, `${path}.properties[${name}]`, faults, gates, next)
  }
}

function faultsWithin(schema: JsonSchema, path: string, around: Around): readonly FieldError[] {
  const value = schema.default
  const found = embeddedFaults(around(value), { isEmbedded: true, hasEmbedded: true })
  if (found.length === 0) return valueFaults(value, schemaOf(schema), `${path}.default`)
  return [field.invalid(`${path}.default`, value, `must result in valid metadata: ${field.aggregateText(found)}`)]
}

function faultsOf(schema: JsonSchema, place: string, gates: Gates): readonly FieldError[] {
  const path = `${place}.default`
  const compiled = schemaOf(schema)
  const value = schema.default
  const surplus: FieldError[] = []
  if (typeof value === 'object') {
    // Nest the value in a field, because the decoder treats the root as an API object.
    const holder = { value: cloneJson(value) }
    const { unknown } = decodeBy({ properties: { value: compiled } }, metadata => ({ object: metadata, unknown: [] }), holder)
    if (unknown.length > 0) surplus.push(field.invalid(path, value, 'must not have unknown fields'))
  }
  const embedded = embeddedFaults(value, compiled, gates).map(fault => ({ ...fault, field: `${path}.${fault.field}` }))
  return [...surplus, ...(embedded.length > 0 ? embedded : valueFaults(value, compiled, path, unrelated, gates))]
}
