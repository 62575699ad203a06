// Builds a small valid object that contains a given field, and the values to change that field to.

import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { isMap, type Schema } from '../../../lib/kubernetes/object/index.js'
import { childOf, keyOf, modelOf, type Path, resolveRef, valueAt } from './schema-fields.js'

const examples: Record<string, object[]> = parse(readFileSync('test/compare/fields/examples.yaml', 'utf8'))

/** Two values for each format or type. The two quantities are the same amount in different notations. */
const scalars: Record<string, readonly [unknown, unknown]> = {
  quantity: ['1Ki', '1024'],
  'date-time': ['2001-01-01T00:00:00Z', '2002-01-01T00:00:00Z'],
  'date-time-micro': ['2001-01-01T00:00:00.000000Z', '2002-01-01T00:00:00.000000Z'],
  'int-or-string': [1, '10%'],
  byte: ['YQ==', 'Yg=='],
  string: ['a', 'b'],
  integer: [1, 2],
  number: [1.5, 2],
  boolean: [true, false]
}

function choicesOf(schema: Schema): readonly unknown[] | undefined {
  const { enum: values, format = '', type = '' } = resolveRef(schema)
  return values?.filter(Boolean) ?? scalars[format] ?? scalars[type]
}

/**
 * Builds a valid value that has the field at `path`. `preset` comes from an enclosing example, and takes precedence.
 */
export function sampleOf(schema: Schema, path: Path = [], preset?: any): any {
  const { properties, items, additionalProperties, required = [] } = resolveRef(schema)
  const [step, ...rest] = path
  if (items)
    return (preset ?? [undefined]).map((item: unknown, index: number) =>
      sampleOf(items, index === step ? rest : [], item)
    )
  if (!properties && !additionalProperties) return preset ?? choicesOf(schema)?.[0] ?? { a: 'a' }
  const value = properties
    ? deepMerge(exampleFor(schema, path), preset)
    : (preset ?? { [step ?? keyOf(schema)]: undefined })
  const names = new Set([
    ...required,
    ...Object.keys(value).filter(name => value[name] !== null),
    ...(step === undefined ? [] : [step])
  ])
  return Object.fromEntries(
    [...names].map(name => [name, sampleOf(childOf(schema, name), name === step ? rest : [], value[name] ?? undefined)])
  )
}

/** Returns the model's first example, merged with the example that contains the longest prefix of `path`. */
function exampleFor(schema: Schema, path: Path): object {
  const model = modelOf(schema)
  const [first = {}, ...others] = examples[model] ?? examples[model.split('.').at(-1) ?? ''] ?? []
  const depthIn = (example: object) =>
    path.filter((_, index) => (valueAt(example, path.slice(0, index + 1)) ?? null) !== null).length
  return deepMerge(
    first,
    others.reduce((best, example) => (depthIn(example) > depthIn(best) ? example : best), first)
  )
}

function deepMerge(base: any, override: any): any {
  if (!isMap(base) || !isMap(override)) return override === undefined ? base : override
  return Object.fromEntries(
    Object.keys({ ...base, ...override }).map(name => [name, deepMerge(base[name], override[name])])
  )
}

/** `other` differs from `valid`, and is often valid too: it shows whether a field may change. */
export const valueNames = ['absent', 'null', 'empty', 'valid', 'other'] as const
export type ValueName = (typeof valueNames)[number]

export function valueByName(name: ValueName, schema: Schema, valid: any): unknown {
  if (name === 'absent') return undefined
  if (name === 'null') return null
  if (name === 'valid') return valid
  if (name === 'other') return otherThan(valid, schema)
  if (resolveRef(schema).format === 'quantity') return '0'
  return Array.isArray(valid) ? [] : { string: '', number: 0, boolean: false, object: {} }[typeof valid as 'string']
}

function otherThan(valid: any, schema: Schema): unknown {
  if (Array.isArray(valid)) return [...valid, otherThan(valid[0], childOf(schema, 0))]
  if (isMap(valid)) {
    const name = 'name' in valid ? 'name' : Object.keys(valid)[0]
    return name === undefined ? valid : { ...valid, [name]: otherThan(valid[name], childOf(schema, name)) }
  }
  if (resolveRef(schema).type === 'integer') return valid + 1
  if (/^192\.0\.2\./.test(valid)) return valid.replace('192.0.2.', '198.51.100.')
  return choicesOf(schema)?.findLast(choice => choice !== valid) ?? 'b'
}
