// Checks that each default value in a CRD schema satisfies the schema of its field (apiextensions-apiserver,
// pkg/apiserver/schema/defaulting/validation.go).

import type { Gates } from '../../feature-gates/index.js'
import { cloneJson, type FieldError, field } from '../../object/index.js'
import { compileSchema } from './custom-resources/compile-crd-schema.js'
import { decodeCustomObject } from './custom-resources/decoding.js'
import { validateEmbeddedObjects } from './custom-resources/list-and-embedded-validation.js'
import { uncorrelated, validateValue } from './custom-resources/value-validation.js'
import { itemSchemaOf, type JsonSchema } from './json-schema.js'
import { isTrivialSchema } from './schema-normalization.js'

export function validateDefaults(schema: JsonSchema, path: string, gates: Gates): readonly FieldError[] {
  const errors: FieldError[] = []
  visit({ ...schema, 'x-kubernetes-embedded-resource': true }, path, errors, gates, undefined)
  return errors
}

/**
 * Wraps a default for `apiVersion`, `kind` or a metadata field in a minimal API object, so that it can be validated as
 * part of one.
 */
type WrapInObject = (value: unknown) => object

const metaFieldNames = new Set(['apiVersion', 'kind', 'metadata'])

function visit(
  schema: JsonSchema,
  path: string,
  errors: FieldError[],
  gates: Gates,
  wrap: WrapInObject | undefined
): void {
  if (isTrivialSchema(schema)) return
  const isObject = schema['x-kubernetes-embedded-resource'] === true
  const currentWrap = isObject ? undefined : wrap
  if (schema.default !== undefined)
    errors.push(
      ...(currentWrap === undefined
        ? validateDefault(schema, path, gates)
        : validateMetaDefault(schema, path, currentWrap))
    )
  const items = itemSchemaOf(schema)
  if (items !== undefined) visit(items, `${path}.items`, errors, gates, currentWrap && (value => currentWrap([value])))
  for (const name in schema.properties) {
    const wrapAtRoot: WrapInObject = value => ({ apiVersion: 'validation/v1', kind: 'Validation', [name]: value })
    const childWrap = isObject
      ? metaFieldNames.has(name)
        ? wrapAtRoot
        : undefined
      : currentWrap && ((value: unknown) => currentWrap({ [name]: value }))
    visit(schema.properties[name] as JsonSchema, `${path}.properties[${name}]`, errors, gates, childWrap)
  }
}

function validateMetaDefault(schema: JsonSchema, path: string, wrap: WrapInObject): readonly FieldError[] {
  const value = schema.default
  const metaErrors = validateEmbeddedObjects(wrap(value), { isEmbedded: true, hasEmbedded: true })
  if (metaErrors.length === 0) return validateValue(value, compileSchema(schema), `${path}.default`)
  return [field.invalid(`${path}.default`, value, `must result in valid metadata: ${field.aggregateText(metaErrors)}`)]
}

function validateDefault(schema: JsonSchema, schemaPath: string, gates: Gates): readonly FieldError[] {
  const path = `${schemaPath}.default`
  const compiled = compileSchema(schema)
  const value = schema.default
  const unknownFieldErrors: FieldError[] = []
  if (typeof value === 'object') {
    // Nest the value in a field, because the decoder treats the root as an API object.
    const holder = { value: cloneJson(value) }
    const { unknown } = decodeCustomObject(
      { properties: { value: compiled } },
      metadata => ({ object: metadata, unknown: [] }),
      holder
    )
    if (unknown.length > 0) unknownFieldErrors.push(field.invalid(path, value, 'must not have unknown fields'))
  }
  const embedded = validateEmbeddedObjects(value, compiled, gates).map(error => ({
    ...error,
    field: `${path}.${error.field}`
  }))
  return [
    ...unknownFieldErrors,
    ...(embedded.length > 0 ? embedded : validateValue(value, compiled, path, uncorrelated, gates))
  ]
}
