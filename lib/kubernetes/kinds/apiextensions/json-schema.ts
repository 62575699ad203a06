// The type of the schema in a CRD (upstream's JSONSchemaProps), and functions to traverse it.

export interface JsonSchema {
  $ref?: string
  additionalItems?: JsonSchema | boolean
  additionalProperties?: JsonSchema | boolean
  allOf?: JsonSchema[]
  anyOf?: JsonSchema[]
  default?: unknown
  definitions?: Record<string, JsonSchema>
  dependencies?: Record<string, JsonSchema | string[]>
  description?: string
  enum?: unknown[]
  exclusiveMaximum?: boolean
  exclusiveMinimum?: boolean
  format?: string
  id?: string
  items?: JsonSchema | JsonSchema[]
  maximum?: number
  maxItems?: number
  maxLength?: number
  maxProperties?: number
  minimum?: number
  minItems?: number
  minLength?: number
  minProperties?: number
  multipleOf?: number
  not?: JsonSchema
  nullable?: boolean
  oneOf?: JsonSchema[]
  pattern?: string
  patternProperties?: Record<string, JsonSchema>
  properties?: Record<string, JsonSchema>
  required?: string[]
  title?: string
  type?: string
  uniqueItems?: boolean
  'x-kubernetes-embedded-resource'?: boolean
  'x-kubernetes-int-or-string'?: boolean
  'x-kubernetes-list-map-keys'?: string[]
  'x-kubernetes-list-type'?: string
  'x-kubernetes-map-type'?: string
  'x-kubernetes-preserve-unknown-fields'?: boolean
  'x-kubernetes-validations'?: ValidationRule[]
}

export interface ValidationRule {
  rule: string
  message?: string
  messageExpression?: string
  reason?: string
  fieldPath?: string
  optionalOldSelf?: boolean
}

/** Returns the schema of a list's items. The tuple form, with one schema per position, is rejected by validation. */
export const itemSchemaOf = ({ items }: JsonSchema): JsonSchema | undefined =>
  Array.isArray(items) ? undefined : items

/** Returns the schema of a map's values, or undefined if `additionalProperties` is absent or a boolean. */
export const mapValueSchemaOf = ({ additionalProperties: values }: JsonSchema): JsonSchema | undefined =>
  typeof values === 'object' ? values : undefined

/** Yields each direct subschema with its path segment, such as `properties[size]` or `allOf[0]`. */
export function* subschemasOf(schema: JsonSchema): Generator<readonly [string, JsonSchema]> {
  const values = mapValueSchemaOf(schema)
  if (values !== undefined) yield ['additionalProperties', values]
  for (const [name, subschema] of Object.entries(schema.properties ?? {})) yield [`properties[${name}]`, subschema]
  if (schema.not !== undefined) yield ['not', schema.not]
  for (const name of ['allOf', 'oneOf', 'anyOf'] as const) {
    for (const [index, subschema] of (schema[name] ?? []).entries()) yield [`${name}[${index}]`, subschema]
  }
  for (const [name, subschema] of Object.entries(schema.definitions ?? {})) yield [`definitions[${name}]`, subschema]
  const { items } = schema
  if (Array.isArray(items)) for (const [index, subschema] of items.entries()) yield [`items[${index}]`, subschema]
  else if (items !== undefined) yield ['items', items]
}

/**
 * Returns whether `predicate` is true for the schema or any nested schema. Subtrees for which `shouldSkip` is true are
 * skipped.
 */
export function someSchema(
  schema: JsonSchema,
  predicate: (candidate: JsonSchema) => boolean,
  shouldSkip: (candidate: JsonSchema) => boolean
): boolean {
  if (shouldSkip(schema)) return false
  if (predicate(schema)) return true
  for (const [, subschema] of subschemasOf(schema)) if (someSchema(subschema, predicate, shouldSkip)) return true
  return false
}
