// Validates an object against its schema, as upstream's decoder does between reading a request and admission.
//
// Apart from values that hold arbitrary JSON, the returned object contains only known, non-null fields with the right
// types, and has its quantities, times and bytes in canonical form. An object that already meets this is usually
// returned as is, after one check of each field. Required fields, defaults, names and enumerations are left to the
// kind's own validation.
//
// The messages are those of Go's encoding/json and sigs.k8s.io/json. Numbers are treated differently from Go in two
// ways. 1.0 and 1e0 pass as the integer 1, because parsing loses the difference. An integer beyond 2^53, which is
// parsed as a bigint, is rejected.

import {
  anyNode,
  bytesNode,
  type DecodeFailure,
  IntegerNode,
  intOrStringNode,
  ListNode,
  MapNode,
  quantityNode,
  ScalarNode,
  type SchemaNode,
  StructNode,
  timeNode,
  WalkState
} from './decoders-for-schema-validation.js'
import type { Schema, Schemas } from './schema.js'

export { type DecodeFailure, unknownFieldsMax } from './decoders-for-schema-validation.js'

export interface SchemaValidation {
  /** The pruned object. It is meaningful only if there is no failure. */
  readonly object: unknown
  /** The distinct paths of up to `unknownFieldsMax` unknown fields, such as `spec.containers[0].bar`. */
  readonly unknown: readonly string[]
  readonly failure?: DecodeFailure
}

export type SchemaValidator = (object: unknown) => SchemaValidation

/**
 * Upstream distinguishes an empty list or map from a missing one in these fields, so decoding must keep it. The kind
 * later rejects or removes it.
 */
const keptEmpty = new Set([
  'EphemeralContainer.ports',
  'EphemeralContainer.resizePolicy',
  'EphemeralContainer.restartPolicyRules',
  'HPAScalingRules.policies',
  'JSONSchemaProps.dependencies',
  'PodStatus.resourceClaimStatuses'
])

const noUnknown: readonly string[] = []

/**
 * Returns a lookup of validators by model name, which yields undefined for an unknown model. Each validator is compiled
 * on first use.
 */
export function createValidators(schemas: Schemas): { get(model: string): SchemaValidator | undefined } {
  const compiler = new Compiler(schemas)
  const validators = new Map<string, SchemaValidator>()
  return {
    get(model) {
      const cached = validators.get(model)
      if (cached || !schemas.get(model)) return cached
      const node = compiler.model(model)
      const validate: SchemaValidator = object =>
        node.isClean(object) ? { object, unknown: noUnknown } : validateSlowly(node, object)
      validators.set(model, validate)
      return validate
    }
  }
}

/** Formats `unknown field "spec.foo"`, for a warning or a strict decoding error. */
export const unknownFieldText = (path: string): string => `unknown field ${JSON.stringify(path)}`

/** Formats `duplicate field "spec.foo"`. */
export const duplicateFieldText = (path: string): string => `duplicate field ${JSON.stringify(path)}`

/** Formats the error for `fieldValidation=Strict`, such as `strict decoding error: unknown field "spec.foo", ...`. */
export const strictErrorText = (parts: readonly string[]): string => `strict decoding error: ${parts.join(', ')}`

/** Formats a BadRequest message such as `Deployment in version "v1" cannot be handled as a Deployment: ...`. */
export function decodeErrorText(kind: string, version: string, expectedKind: string, text: string): string {
  return `${kind} in version ${JSON.stringify(version)} cannot be handled as a ${expectedKind}: ${text}`
}

function validateSlowly(node: SchemaNode, object: unknown): SchemaValidation {
  const state = new WalkState()
  const pruned = object === null ? node.zero : node.walk(object, state)
  const failure = state.failure
  return { object: pruned, unknown: [...state.unknown], ...(failure ? { failure } : {}) }
}

class Compiler {
  readonly #schemas: Schemas
  readonly #models = new Map<string, SchemaNode>()

  constructor(schemas: Schemas) {
    this.#schemas = schemas
  }

  model(name: string): SchemaNode {
    const cached = this.#models.get(name)
    if (cached) return cached
    const schema = this.#schemas.get(name)
    if (!schema) throw new Error(`validate: no schema of ${name}`)
    const [packageName, typeName] = name.split('.').slice(-2) as [string, string]
    if (!schema.properties) return this.#cache(name, this.node(schema))
    // The node is cached before its fields are compiled, because types can be recursive.
    const struct = new StructNode(typeName, `${packageName}.${typeName}`, schema.preserveUnknownFields === true)
    this.#models.set(name, struct)
    for (const [field, property] of Object.entries(schema.properties))
      struct.add(field, this.node(property), property.omitEmpty === true && !keptEmpty.has(`${typeName}.${field}`))
    return struct
  }

  node(schema: Schema): SchemaNode {
    if (schema.ref !== undefined) return this.model(schema.ref)
    if (schema.intOrString) return intOrStringNode
    switch (schema.type) {
      case 'string':
        return this.#text(schema)
      case 'boolean':
        return new ScalarNode('boolean', schema.goType ?? 'bool')
      case 'number':
        return new ScalarNode('number', schema.goType ?? 'float64')
      case 'integer':
        return new IntegerNode(schema.goType ?? schema.format ?? 'int64', schema.format === 'int32' ? 32 : 64)
      case 'array': {
        const element = schema.items ? this.node(schema.items) : anyNode
        return new ListNode(element, schema.goType ?? `[]${element.goType}`)
      }
      case 'object':
        return this.#object(schema)
      default:
        return anyNode
    }
  }

  #text(schema: Schema): SchemaNode {
    switch (schema.format) {
      case 'byte':
        return bytesNode
      case 'quantity':
        return quantityNode
      case 'date-time':
        return timeNode('seconds')
      case 'date-time-micro':
        return timeNode('micros')
      default:
        return new ScalarNode('string', schema.goType ?? 'string')
    }
  }

  #object(schema: Schema): SchemaNode {
    if (schema.properties) {
      const struct = new StructNode('', schema.goType ?? 'struct', schema.preserveUnknownFields === true)
      for (const [field, property] of Object.entries(schema.properties))
        struct.add(field, this.node(property), property.omitEmpty === true)
      return struct
    }
    if (!schema.additionalProperties) return anyNode
    const element = this.node(schema.additionalProperties)
    return new MapNode(element, schema.goType ?? `map[string]${element.goType}`)
  }

  #cache(name: string, node: SchemaNode): SchemaNode {
    this.#models.set(name, node)
    return node
  }
}
