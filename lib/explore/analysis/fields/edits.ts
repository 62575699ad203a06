// Generates edits of a sample custom object from its schema. Each edit sets, changes or removes one field. The edits
// most likely to find a bug come first.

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
  /** If set, the field starts with one of `values` instead of the sample's value, and changes to another. */
  readonly isBetweenValues?: true
  /** Set if the value is arbitrary text, which may mean nothing to the operator. */
  readonly isGuess?: true
  readonly rank: number
}

interface Field {
  readonly path: Path
  readonly schema: FieldSchema
  /** The field's value in the sample object. */
  readonly value: unknown
  readonly isRequired: boolean
  /** The number of the field's ancestors that are missing from the sample object. */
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

/** Returns the children of a field that are edited. In a list, only the first item is edited. */
function partsOf({ schema }: Field): Path {
  return schema.items?.properties === undefined ? triedProperties(schema) : [0]
}

/** Returns the values to try for a field. For a list or a map, each is the current value with one more entry. */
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

/**
 * Creates a new entry for a list or map. A renamed copy of an existing entry is preferred, because it is more likely to
 * work than a generated one.
 */
function anotherOf(name: string, schema: FieldSchema, items: unknown): unknown {
  const last = typeof items === 'object' && items !== null ? Object.values(items).at(-1) : undefined
  if (!isMap(last) || isContainer(schema)) return leastOf(name, schema)
  const key = Object.keys(last).find(field => /name$/i.test(field) && typeof last[field] === 'string')
  return key === undefined ? last : { ...last, [key]: 'kabuki' }
}
