// Lists the edits of a sample that its schema suggests. Each edit sets, changes or removes one field. The likeliest to find a bug come first.

import { type ApiObject, deepEqual, isMap } from '../../../kubernetes/object/index.js'
import { isContainer, knownValuesOf, triedProperties } from './known-values.js'
import { childOf, type FieldSchema, type Path, schemaOf, withValue } from './schema.js'
import { leastOf, scalarsOf } from './values.js'

export interface Edit {
  readonly path: Path
  /** `change` goes from one generated value to another if the sample lacks the field. `break` uses a value with which no pod can run. */
  readonly how: 'set' | 'change' | 'remove' | 'empty' | 'zero' | 'break'
  /** The values to choose from, best first. Undefined removes the field. */
  readonly values: readonly unknown[]
  /** The edit starts from another of `values` instead of from the sample. */
  readonly isBetweenValues?: true
  /** The value is arbitrary text, which may mean nothing to the operator. */
  readonly isGuess?: true
  readonly rank: number
}

interface Field {
  readonly path: Path
  readonly schema: FieldSchema
  /** The sample's value. */
  readonly value: unknown
  readonly isRequired: boolean
  /** How many of its parents the sample lacks. */
  readonly absentParents: number
}

export const editsMax = 2_000
const depthMax = 12
const notSpec = ['apiVersion', 'kind', 'metadata', 'status']
const costs: Readonly<Record<Edit['how'], number>> = { set: 0, break: 0, change: 0, remove: 1, empty: 1, zero: 3 }

export function editsOf(sample: ApiObject, schema: FieldSchema): Edit[] {
  const root = { path: [], schema, value: sample, isRequired: true, absentParents: 0 }
  const names = Object.keys(schema.properties ?? {}).filter(name => !notSpec.includes(name))
  return names.flatMap(name => editsWithin(fieldIn(root, name))).sort((a, b) => a.rank - b.rank)
}

/** Returns the sample with the value at the path. Missing parents get their required fields. */
export const edited = (sample: ApiObject, schema: FieldSchema, path: Path, value: unknown): ApiObject =>
  withValue(sample, path, value, parent => leastOf(nameOf(parent), parent.reduce(schemaOf, schema)))

const nameOf = (path: Path): string => path.findLast(part => typeof part === 'string') ?? ''

const fieldIn = (parent: Field, part: Path[number]): Field => ({
  path: [...parent.path, part],
  schema: schemaOf(parent.schema, part) ?? {},
  value: childOf(parent.value, part),
  isRequired: typeof part === 'number' || parent.schema.required?.includes(part) === true,
  absentParents: parent.absentParents + (parent.value === undefined ? 1 : 0)
})

function editsWithin(field: Field): Edit[] {
  const { path, schema, value, isRequired, absentParents } = field
  if (path.length > depthMax) return []
  const current = value ?? schema.default
  const known = knownValuesOf(nameOf(path), schema, current)
  const rank = path.length / 2 + absentParents + (known === undefined ? 1 : 0)
  const edit = (how: Edit['how'], values: readonly unknown[], more?: Partial<Edit>): Edit => ({
    ...{ path, how, values, rank: rank + costs[how] },
    ...more
  })
  const inner = known === undefined ? partsOf(field).flatMap(part => editsWithin(fieldIn(field, part))) : []
  const values = [...new Set(known?.good ?? valuesOf(field))].filter(one => !deepEqual(one, current))
  if (inner.length + values.length === 0) return []
  const guess = known === undefined && isText(schema) ? { isGuess: true as const } : {}
  const mayBeZero = schema.type === 'integer' && schema.enum === undefined && (schema.minimum ?? 0) <= 0 && current !== 0
  return [
    values.length > 0 && edit(value === undefined ? 'set' : 'change', values, guess),
    value === undefined &&
      values.length > 1 &&
      schema.type !== 'boolean' &&
      edit('change', values, { ...guess, isBetweenValues: true, rank: rank + 2 }),
    known?.broken !== undefined && edit('break', [known.broken]),
    value !== undefined && !isRequired && edit('remove', [undefined]),
    inner.length > 0 && schema.type === 'object' && current === undefined && edit('empty', [leastOf('', schema)]),
    mayBeZero && edit('zero', [0]),
    ...inner
  ].filter(one => one !== false)
}

const valueSchemaOf = ({ items, additionalProperties }: FieldSchema): FieldSchema | undefined =>
  items ?? (typeof additionalProperties === 'object' ? additionalProperties : undefined)

const isText = (schema: FieldSchema): boolean => (valueSchemaOf(schema) ?? schema).type === 'string' && schema.enum === undefined

/** The first item stands for all items of a list. */
function partsOf({ schema }: Field): Path {
  return schema.items?.properties === undefined ? triedProperties(schema) : [0]
}

/** A list or a map gets one more entry. */
function valuesOf({ path, schema, value }: Field): readonly unknown[] {
  const name = nameOf(path)
  const current = value ?? schema.default
  const inner = valueSchemaOf(schema)
  if (inner === undefined) return scalarsOf(name, schema, current)
  const entries = inner.type === 'object' ? [anotherOf(name, inner, current)] : scalarsOf(name, inner, undefined)
  if (schema.type !== 'array') return entries.map(entry => ({ ...(isMap(current) ? current : {}), kabuki: entry }))
  const items = Array.isArray(current) ? current : []
  return entries.filter(entry => !items.some(item => deepEqual(item, entry))).map(entry => [...items, entry])
}

/** A copy of an item under another name is more likely to work than an item that is made up. */
function anotherOf(name: string, schema: FieldSchema, items: unknown): unknown {
  const last = typeof items === 'object' && items !== null ? Object.values(items).at(-1) : undefined
  if (!isMap(last) || isContainer(schema)) return leastOf(name, schema)
  const key = Object.keys(last).find(field => /name$/i.test(field) && typeof last[field] === 'string')
  return key === undefined ? last : { ...last, [key]: 'kabuki' }
}
