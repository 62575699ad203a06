// Generates unusual objects for fuzzing. It takes the valid base objects in rules/ and mutates them at random, guided
// by their schemas.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { readResource } from '../../../../lib/io/resources/node/port.js'
import { type KubernetesVersion, versionedResourceName } from '../../../../lib/kubernetes/feature-gates/index.js'
import type { ApiObject, Schema } from '../../../../lib/kubernetes/object/index.js'
import { integerBelow, type Random } from '../../../../lib/runtime/std/index.js'

export const modelsOf = (version: KubernetesVersion): Record<string, Schema> =>
  JSON.parse(new TextDecoder().decode(readResource(versionedResourceName(version, 'schemas.json'))))
export const models = modelsOf('1.34')

const directory = 'test/unit/kubernetes/kinds/rules'
/** Returns at least one valid object of every kind in the given Kubernetes version. */
export const basesOf = (version: KubernetesVersion): ApiObject[] =>
  readdirSync(directory)
    .flatMap(name => readFileSync(join(directory, name), 'utf8').split(/^(?=version )/m))
    .filter(section => (/^version (\S+)/.exec(section)?.[1] ?? '') <= version)
    .flatMap(section => [...section.matchAll(/^base (.+)$/gm)].map(([, text = '']) => parse(text) as ApiObject))
export const bases = basesOf('1.34')

const texts = [
  '',
  'a',
  'x',
  'A_b',
  'a.b/c',
  '/',
  '/a/../b',
  '::1',
  '10.0.0.1',
  '10.0.0.1/8',
  '1',
  '-1',
  '5%',
  '{',
  'é\u0000',
  'x'.repeat(300)
]
const enumValues = [
  'None',
  'Always',
  'Never',
  'TCP',
  'ClusterIP',
  'LoadBalancer',
  'ExternalName',
  'ClientIP',
  'In',
  'Exists',
  'Gt',
  'NoExecute'
]
const formats: Readonly<Record<string, readonly string[]>> = {
  quantity: ['0', '1', '-1', '100m', '1Gi', '1e30', '0.0001', '5E'],
  'date-time': ['2025-01-01T00:00:00Z', '0001-01-01T00:00:00Z'],
  'date-time-micro': ['2025-01-01T00:00:00.000000Z'],
  byte: ['', 'eA==', 'e30=']
}
const numbers = [0, 1, -1, 2, 80, 443, 70_000, 2 ** 31 - 1, -(2 ** 31), 2 ** 53, 1.5]
const wrongTypeValues: readonly unknown[] = [
  null,
  '',
  0,
  -1,
  1e300,
  true,
  [],
  {},
  [null],
  { a: null },
  'text',
  [[]],
  [{}]
]
const keys = ['', 'a', 'a.b/c', 'cpu', 'memory', 'example.com/gpu', 'hugepages-2Mi', 'constructor', '__proto__', 'A B']

export class Mutator {
  readonly #random: Random
  readonly #models: typeof models

  constructor(random: Random, schemas = models) {
    this.#models = schemas
    this.#random = random
  }

  /** Returns a random mutation of the value, which nearly always has the right type. */
  change(value: unknown, declared: Schema | undefined, depth = 0): unknown {
    const schema = declared?.ref === undefined ? declared : this.#models[declared.ref]
    if (schema === undefined || this.#withProbability(0.03)) return this.#pick(wrongTypeValues)
    if (value === undefined || depth > 12) return this.#generate(schema, depth)
    if (Array.isArray(value)) return this.#changeList(value, schema, depth)
    if (typeof value !== 'object' || value === null) return this.#generate(schema, depth)
    const names = Object.keys(schema.properties ?? value)
    const name = names.length === 0 || this.#withProbability(0.2) ? this.#pick(keys) : this.#pick(names)
    const members = new Map(Object.entries(value))
    if (members.has(name) && this.#withProbability(0.15)) members.delete(name)
    else
      members.set(
        name,
        this.change(members.get(name), schema.properties?.[name] ?? schema.additionalProperties, depth + 1)
      )
    return Object.fromEntries(members)
  }

  #changeList(list: readonly unknown[], schema: Schema, depth: number): unknown[] {
    if (list.length === 0 || this.#withProbability(0.2))
      return [...list, this.#withProbability(0.5) ? list[0] : this.change(undefined, schema.items, depth + 1)]
    const at = integerBelow(this.#random, list.length)
    if (this.#withProbability(0.1)) return list.filter((_, index) => index !== at)
    return list.map((item, index) => (index === at ? this.change(item, schema.items, depth + 1) : item))
  }

  #generate(schema: Schema, depth: number): unknown {
    if (schema.intOrString) return this.#withProbability(0.5) ? this.#pick(numbers) : this.#pick(texts)
    switch (schema.type) {
      case 'string':
        return this.#pick(formats[schema.format ?? ''] ?? (this.#withProbability(0.3) ? enumValues : texts))
      case 'integer':
      case 'number':
        return this.#pick(numbers)
      case 'boolean':
        return this.#withProbability(0.5)
      case 'array':
        return Array.from({ length: integerBelow(this.#random, 3) }, () =>
          this.change(undefined, schema.items, depth + 1)
        )
      default:
        return this.#generateObject(schema, depth)
    }
  }

  #generateObject(schema: Schema, depth: number): object {
    const names = Object.keys(schema.properties ?? {})
    const count = depth > 8 ? 0 : integerBelow(this.#random, 4)
    const entries = Array.from({ length: count }, () => {
      const name = names.length === 0 ? this.#pick(keys) : this.#pick(names)
      return [name, this.change(undefined, schema.properties?.[name] ?? schema.additionalProperties, depth + 1)]
    })
    return Object.fromEntries(entries)
  }

  #withProbability = (probability: number): boolean => this.#random() < probability
  #pick = <T>(choices: readonly T[]): T => choices[integerBelow(this.#random, choices.length)] as T
}
