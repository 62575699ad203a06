// Generates an example object of any kind from its schema, with every field set. Lists have one or two items, and no
// value is a zero value.

import type { Schema } from '../../../../lib/kubernetes/object/index.js'
import { integerBelow, type Random } from '../../../../lib/runtime/std/index.js'

const depthMax = 9
const texts = ['a', 'name-1', 'é', 'x'.repeat(70), 'a/b: c']
const formats: Readonly<Record<string, readonly string[]>> = {
  quantity: ['1', '100m', '2Gi'],
  'date-time': ['2025-01-31T12:00:00Z', '1969-12-31T23:59:59Z'],
  'date-time-micro': ['2025-01-31T12:00:00.123456Z', '2025-01-31T12:00:00.000000Z'],
  byte: ['AQID', 'eA==']
}

/** Values for the fields of a CRD schema that have union types, which their own schemas do not describe. */
const unionFieldValues: Readonly<Record<string, readonly unknown[]>> = {
  additionalItems: [true, { type: 'string' }],
  additionalProperties: [true, { type: 'string' }],
  items: [{ type: 'string' }, [{ type: 'string' }, { type: 'integer' }]],
  dependencies: [{ a: ['b', 'c'], b: { type: 'string' } }]
}

export class ExampleGenerator {
  readonly #models: Readonly<Record<string, Schema>>
  readonly #random: Random

  constructor(models: Readonly<Record<string, Schema>>, random: Random) {
    this.#models = models
    this.#random = random
  }

  object(apiVersion: string, kind: string, model: string): Record<string, unknown> {
    return { ...(this.#value({ ref: model }, 0) as object), apiVersion, kind }
  }

  /** Returns undefined if the value would be nested too deeply. */
  #value(declared: Schema, depth: number): unknown {
    const schema = declared.ref === undefined ? declared : (this.#models[declared.ref] as Schema)
    if (depth > depthMax) return undefined
    if (schema.enum !== undefined) return this.#pick(schema.enum.filter(value => value !== ''))
    if (schema.intOrString === true || schema.format === 'int-or-string') return this.#pick([8080, 'http', -1])
    if (schema.preserveUnknownFields === true) return { any: { thing: [1, 'a', null] } }
    switch (schema.type) {
      case 'string':
        return this.#pick(formats[schema.format ?? ''] ?? texts)
      case 'integer':
        return this.#pick(schema.format === 'int64' ? [1, -1, 2 ** 40, 300] : [1, -1, 300, 2 ** 31 - 1])
      case 'number':
        return this.#pick([1.5, -2])
      case 'boolean':
        return true
      case 'array':
        return this.#list(schema.items as Schema, depth)
      default:
        return this.#object(schema, depth)
    }
  }

  #list(items: Schema, depth: number): unknown {
    const list = Array.from({ length: 1 + integerBelow(this.#random, 2) }, () => this.#value(items, depth + 1))
    return list.includes(undefined) ? undefined : list
  }

  #object({ properties, additionalProperties }: Schema, depth: number): unknown {
    const members =
      properties === undefined && additionalProperties !== undefined
        ? ['b', 'a', 'example.com/c'].map(key => [key, additionalProperties] as const)
        : Object.entries(properties ?? {})
    // Embedded objects omit apiVersion and kind.
    const isObject = properties?.metadata !== undefined
    const isJsonSchema = properties?.['x-kubernetes-int-or-string'] !== undefined
    const entries = members
      .filter(([name]) => !isObject || (name !== 'apiVersion' && name !== 'kind'))
      .map(([name, schema]) => [
        name,
        (isJsonSchema && unionFieldValues[name] && this.#pick(unionFieldValues[name])) || this.#value(schema, depth + 1)
      ])
      .filter(([, value]) => value !== undefined)
    return entries.length === 0 ? undefined : Object.fromEntries(entries)
  }

  #pick = <T>(choices: readonly T[]): T => choices[integerBelow(this.#random, choices.length)] as T
}
