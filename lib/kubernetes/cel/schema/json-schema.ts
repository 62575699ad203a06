// Declares the fields of a CRD schema that CEL rules depend on. The names are those of upstream's JSONSchemaProps.

export interface RuleSchema {
  /** The implicit `maxLength` of an object's name, which applies since Kubernetes 1.37. */
  readonly nameLengthMax?: number
  readonly type?: string
  readonly format?: string
  readonly nullable?: boolean
  readonly default?: unknown
  readonly enum?: readonly unknown[]
  readonly maxItems?: number
  readonly maxLength?: number
  readonly maxProperties?: number
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, RuleSchema>>
  readonly additionalProperties?: RuleSchema | boolean
  readonly items?: RuleSchema | readonly RuleSchema[]
  readonly 'x-kubernetes-embedded-resource'?: boolean
  readonly 'x-kubernetes-int-or-string'?: boolean
  readonly 'x-kubernetes-list-map-keys'?: readonly string[]
  readonly 'x-kubernetes-list-type'?: string
  readonly 'x-kubernetes-map-type'?: string
  readonly 'x-kubernetes-preserve-unknown-fields'?: boolean
  readonly 'x-kubernetes-validations'?: readonly ValidationRuleSpec[]
}

/** One entry of `x-kubernetes-validations`. */
export interface ValidationRuleSpec {
  readonly rule: string
  readonly message?: string
  readonly messageExpression?: string
  readonly reason?: string
  readonly fieldPath?: string
  readonly optionalOldSelf?: boolean
}

export const itemSchemaOf = ({ items }: RuleSchema): RuleSchema | undefined =>
  Array.isArray(items) ? undefined : (items as RuleSchema | undefined)

export const mapValueSchemaOf = ({ additionalProperties: values }: RuleSchema): RuleSchema | undefined =>
  typeof values === 'object' ? values : undefined

const nameLengthMax = 253

function metadataOf({ name, generateName }: RuleSchema['properties'] = {}): RuleSchema {
  const nameSchema = (max: number, declaredMax = max): RuleSchema => ({
    type: 'string',
    nameLengthMax: Math.min(max, declaredMax)
  })
  const properties = {
    name: nameSchema(nameLengthMax, name?.maxLength),
    generateName: nameSchema(nameLengthMax - 1, generateName?.maxLength)
  }
  return { type: 'object', properties }
}

const objectMetaProperties: Readonly<Record<string, RuleSchema>> = {
  apiVersion: { type: 'string' },
  kind: { type: 'string' },
  metadata: metadataOf()
}
const extendedSchemas = new WeakMap<RuleSchema, RuleSchema>()

/**
 * Adds `apiVersion`, `kind` and the name fields of `metadata`, which every API object has even if its schema omits
 * them.
 */
export function withTypeAndObjectMeta(schema: RuleSchema): RuleSchema {
  const { kind, apiVersion, metadata } = schema.properties ?? {}
  const names = metadata?.properties
  const isDeclared =
    [kind, apiVersion, names?.name, names?.generateName].every(property => property?.type === 'string') &&
    metadata?.type === 'object'
  if (isDeclared) return schema
  return extendedSchemas.getOrInsertComputed(schema, () => ({
    ...schema,
    properties: { ...schema.properties, ...objectMetaProperties, ...(names && { metadata: metadataOf(names) }) }
  }))
}
