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
  readonly 'x-kubernetes-validations'?: readonly RuleText[]
}

/** One entry of `x-kubernetes-validations`. */
export interface RuleText {
  readonly rule: string
  readonly message?: string
  readonly messageExpression?: string
  readonly reason?: string
  readonly fieldPath?: string
  readonly optionalOldSelf?: boolean
}

export const itemsOf = ({ items }: RuleSchema): RuleSchema | undefined =>
  Array.isArray(items) ? undefined : (items as RuleSchema | undefined)

export const valuesOf = ({ additionalProperties: values }: RuleSchema): RuleSchema | undefined =>
  typeof values === 'object' ? values : undefined

const nameLengthMax = 253

function metadataOf({ name, generateName }: RuleSchema['properties'] = {}): RuleSchema {
  const text = (max: number, own = max): RuleSchema => ({ type: 'string', nameLengthMax: Math.min(max, own) })
  const properties = { name: text(nameLengthMax, name?.maxLength), generateName: text(nameLengthMax - 1, generateName?.maxLength) }
  return { type: 'object', properties }
}

const header: Readonly<Record<string, RuleSchema>> = {
  apiVersion: { type: 'string' },
  kind: { type: 'string' },
  metadata: metadataOf()
}
const withHeaders = new WeakMap<RuleSchema, RuleSchema>()

/** Adds `apiVersion`, `kind` and the name fields of `metadata`, which every API object has even if its schema omits them. */
export function withHeader(schema: RuleSchema): RuleSchema {
  const { kind, apiVersion, metadata } = schema.properties ?? {}
  const names = metadata?.properties
  const isSaid = [kind, apiVersion, names?.name, names?.generateName].every(part => part?.type === 'string') && metadata?.type === 'object'
  if (isSaid) return schema
  const known = withHeaders.get(schema) ?? {
    ...schema,
    properties: { ...schema.properties, ...header, ...(names && { metadata: metadataOf(names) }) }
  }
  withHeaders.set(schema, known)
  return known
}
