// Derives CEL types from the generated schema of a built-in kind or from the schema of a CRD. A field's type is
// resolved only when an expression uses it, because models can refer to each other in cycles.

import type { Schema, Schemas } from '../../object/index.js'
import { listOf, mapOf, type Type, types } from '../checking/static-datatype-definitions.js'
import { declarationOf } from './derive-datatype-and-size-limits.js'
import type { RuleSchema } from './json-schema.js'

/** Returns the CEL type of a custom resource, or undefined if its schema does not define one. */
export const typeOfSchema = (schema: RuleSchema): Type | undefined => declarationOf(schema, true)?.type

/** `model` is a name such as `io.k8s.api.apps.v1.Deployment`. */
export function typeOfModel(schemas: Schemas, model: string): Type | undefined {
  const schema = schemas.get(model)
  return schema === undefined ? undefined : typeOf(schemas, schema)
}

const scalars: Readonly<Record<string, Type>> = { boolean: types.bool, integer: types.int, number: types.double }
const typesByStringFormat: Readonly<Record<string, Type>> = {
  byte: types.bytes,
  'date-time': types.timestamp,
  'date-time-micro': types.timestamp,
  'int-or-string': types.dyn
}

function typeOf(schemas: Schemas, schema: Schema): Type {
  const { type, ref, format = '', properties, additionalProperties: values, items } = schema
  if (ref !== undefined) return typeOfModel(schemas, ref) ?? types.dyn
  if (schema.intOrString === true || schema.preserveUnknownFields === true) return types.dyn
  if (type === 'string')
    return Object.hasOwn(typesByStringFormat, format) ? (typesByStringFormat[format] as Type) : types.string
  if (type === 'array') return listOf(items === undefined ? types.dyn : typeOf(schemas, items))
  if (properties !== undefined) {
    const field = (name: string): Type | undefined => {
      const property = Object.hasOwn(properties, name) ? properties[name] : undefined
      return property === undefined ? undefined : typeOf(schemas, property)
    }
    return { kind: 'object', name: 'object', parameters: [], field }
  }
  if (values !== undefined) return mapOf(types.string, typeOf(schemas, values))
  return scalars[type ?? ''] ?? types.dyn
}
