// Generates edits of a sample custom object from its schema. Each edit sets, changes or removes one field. The edits
// most likely to find a bug come first.

import { type ApiObject, deepEqual, isMap } from '../../../../kubernetes/object/index.js'
import { minimalValueOf, scalarCandidates } from './candidate-values.js'
import {
  isClaimSpecSchema,
  isContainerSchema,
  isKubernetesSetting,
  knownValuesOf,
  propertiesToEdit,
  type SettingGroup,
  settingGroupOf
} from './known-values.js'
import { childOf, childSchemaOf, entrySchemaOf, type FieldPath, type FieldSchema, withValue } from './schema.js'

type SingleEdit = 'set' | 'change' | 'remove' | 'empty' | 'zero' | 'break'

export interface FieldEdit {
  readonly path: FieldPath
  /**
   * `change` goes from one generated value to another if the sample lacks the field. `break` uses a value with which no
   * pod can run.
   */
  readonly how: SingleEdit | `all-${SettingGroup}`
  /** The values to choose from, best first. Undefined removes the field. */
  readonly values: readonly unknown[]
  /** If set, the field starts with one of `values` instead of the sample's value, and changes to another. */
  readonly isBetweenValues?: true
  /** Set if the value is arbitrary text or an incomplete object, which may mean nothing to the operator. */
  readonly isGuess?: true
  /** Set if the value means something only in an object of Kubernetes, as resources and tolerations do. */
  readonly isKubernetesSetting?: true
  /** An `enabled` field that both versions turn on, because the edited field probably depends on it. */
  readonly switchPath?: FieldPath | undefined
  /** The edits of one group can be combined. */
  readonly group?: SettingGroup
  /** The fields of a combined edit. */
  readonly members?: readonly FieldPath[]
  readonly rank: number
}

interface Field {
  readonly path: FieldPath
  readonly schema: FieldSchema
  /** The field's value in the sample object. */
  readonly value: unknown
  /** The value that the field gets if kabuki has to create its parent. */
  readonly implied?: unknown
  readonly isRequired: boolean
  /** The nearest `enabled` field that is off. */
  readonly switchPath?: FieldPath | undefined
  /** The number of the field's ancestors that are missing from the sample object. */
  readonly absentParents: number
}

export const editsMax = 2_000
const depthMax = 12
const nonSpecFields = ['apiVersion', 'kind', 'metadata', 'status']
const rankPenalties: Readonly<Record<SingleEdit, number>> = {
  set: 0,
  break: 0,
  change: 0,
  remove: 0,
  empty: 1,
  zero: 3
}

export function generateFieldEdits(sample: ApiObject, schema: FieldSchema): FieldEdit[] {
  const root = { path: [], schema, value: sample, isRequired: true, absentParents: 0 }
  const names = Object.keys(schema.properties ?? {}).filter(name => !nonSpecFields.includes(name))
  const byRank = (a: FieldEdit, b: FieldEdit): number => a.rank - b.rank
  const edits = names.flatMap(name => editsWithin(childField(root, name))).sort(byRank)
  // The same edit in a second component, or a further setting of the same object, mostly runs the same code.
  const counts = new Map<string, number>()
  const countEarlier = (key: string): number => counts.set(key, (counts.get(key) ?? -1) + 1).get(key) as number
  const penaltyOf = ({ path, how }: FieldEdit): number =>
    countEarlier(`${how} ${nameOf(path)}`) / 2 +
    (path.length > 2 ? countEarlier(`${how} in ${path.slice(0, -1)}`) / 4 : 0)
  return edits.map(edit => ({ ...edit, rank: edit.rank + penaltyOf(edit) })).sort(byRank)
}

const isSwitch = (name: string, schema: FieldSchema | undefined): boolean =>
  /^enabled?$/.test(name) && schema?.type === 'boolean'

/** Returns the path of an object's `enabled` field, unless that is true. */
function findSwitchThatIsOff({ path, schema, value }: Field): FieldPath | undefined {
  const [name, child] = Object.entries(schema.properties ?? {}).find(entry => isSwitch(...entry)) ?? []
  return name === undefined || (childOf(value, name) ?? child?.default) === true ? undefined : [...path, name]
}

/** Returns the sample with the value at the path. Missing parents get their required fields. */
export const applyFieldEdit = (sample: ApiObject, schema: FieldSchema, path: FieldPath, value: unknown): ApiObject =>
  withValue(sample, path, value, parent => minimalValueOf(nameOf(parent), parent.reduce(childSchemaOf, schema)))

const nameOf = (path: FieldPath): string => path.findLast(segment => typeof segment === 'string') ?? ''

const childField = (parent: Field, segment: FieldPath[number]): Field => ({
  path: [...parent.path, segment],
  schema: childSchemaOf(parent.schema, segment) ?? {},
  value: childOf(parent.value, segment),
  implied: isClaimSpecSchema(parent.schema) ? childOf(minimalValueOf('', parent.schema), segment) : undefined,
  switchPath: findSwitchThatIsOff(parent) ?? parent.switchPath,
  isRequired: typeof segment === 'number' || parent.schema.required?.includes(segment) === true,
  absentParents: parent.absentParents + (parent.value === undefined ? 1 : 0)
})

/** The sample's own parts cost little depth, because the operator is known to read them. */
function rankOf({ path, schema, value, absentParents }: Field, isKnown: boolean): number {
  const isMeaningful = isKnown || value !== undefined || schema.type === 'boolean' || schema.enum !== undefined
  return Math.min(path.length, 3 + absentParents) / 4 + absentParents / 2 + (isMeaningful ? 0 : 1)
}

function editsWithin(field: Field): FieldEdit[] {
  const { path, schema, value, isRequired, absentParents, switchPath } = field
  if (path.length > depthMax) return []
  const current = value ?? schema.default
  const known = knownValuesOf(nameOf(path), schema, current ?? field.implied)
  const rank = rankOf(field, known !== undefined)
  const isSetting =
    isKubernetesSetting(path) && (isSwitch(nameOf(path), schema) || (known !== undefined && switchPath === undefined))
  const isSwitchedOff = switchPath !== undefined && !deepEqual(switchPath, path)
  const edit = (how: SingleEdit, values: readonly unknown[], overrides?: Partial<FieldEdit>): FieldEdit => ({
    ...{ path, how, values, rank: rank + rankPenalties[how] + (isSwitchedOff ? 2 : 0) },
    ...(isSetting && { isKubernetesSetting: true }),
    ...overrides
  })
  const childEdits =
    known === undefined ? childSegmentsOf(field).flatMap(segment => editsWithin(childField(field, segment))) : []
  const values = [...new Set(known?.working ?? candidateValuesOf(field))].filter(
    candidate => !deepEqual(candidate, current)
  )
  if (childEdits.length + values.length === 0) return []
  const guess = known === undefined && isText(schema) ? { isGuess: true as const } : {}
  const group = known !== undefined && !isSwitchedOff && settingGroupOf(nameOf(path), values[0])
  const mayBeZero =
    schema.type === 'integer' && schema.enum === undefined && (schema.minimum ?? 0) <= 0 && current !== 0
  return [
    values.length > 0 && edit(value === undefined ? 'set' : 'change', values, group ? { group } : guess),
    // Each value of an enum selects other code.
    ...(schema.enum === undefined ? [] : values.slice(1)).map(other =>
      edit(value === undefined ? 'set' : 'change', [other], { rank: rank + 1 })
    ),
    value === undefined &&
      values.length > 1 &&
      schema.type !== 'boolean' &&
      edit('change', values, { ...guess, isBetweenValues: true, switchPath, rank: rank + 2 }),
    known?.broken !== undefined && edit('break', [known.broken]),
    value !== undefined && !isRequired && edit('remove', [undefined]),
    childEdits.length > 0 &&
      schema.type === 'object' &&
      current === undefined &&
      edit('empty', [minimalValueOf('', schema)], absentParents > 0 ? { isGuess: true } : {}),
    Array.isArray(value) && value.length > 0 && isRequired && edit('empty', [[]], { rank }),
    mayBeZero && edit('zero', [0]),
    ...childEdits
  ].filter(candidate => candidate !== false)
}

const valueSchemaOf = (schema: FieldSchema): FieldSchema | undefined => schema.items ?? entrySchemaOf(schema)

const isText = (schema: FieldSchema): boolean =>
  (valueSchemaOf(schema) ?? schema).type === 'string' && schema.enum === undefined

/** Returns the children of a field that are edited. In a list or a map of objects, only the first is edited. */
function childSegmentsOf({ schema, value }: Field): FieldPath {
  if (entrySchemaOf(schema)?.properties !== undefined) return isMap(value) ? Object.keys(value).slice(0, 1) : []
  return schema.items?.properties === undefined ? propertiesToEdit(schema) : [0]
}

/** Returns the values to try for a field. For a list or a map, each is the current value with one more entry. */
function candidateValuesOf({ path, schema, value }: Field): readonly unknown[] {
  const name = nameOf(path)
  const current = value ?? schema.default
  const entrySchema = valueSchemaOf(schema)
  if (entrySchema === undefined) return scalarCandidates(name, schema, current)
  const entries =
    entrySchema.type === 'object'
      ? [createExtraItem(name, entrySchema, current)]
      : scalarCandidates(name, entrySchema, undefined)
  if (schema.type !== 'array') return entries.map(entry => ({ ...(isMap(current) ? current : {}), kabuki: entry }))
  const items = Array.isArray(current) ? current : []
  return entries.filter(entry => !items.some(item => deepEqual(item, entry))).map(entry => [...items, entry])
}

/**
 * Creates a new entry for a list or map. A renamed copy of an existing entry is preferred, because it is more likely to
 * work than a generated one.
 */
function createExtraItem(name: string, schema: FieldSchema, items: unknown): unknown {
  const last = typeof items === 'object' && items !== null ? Object.values(items).at(-1) : undefined
  if (!isMap(last) || isContainerSchema(schema)) return minimalValueOf(name, schema)
  const key = Object.keys(last).find(field => /name$/i.test(field) && typeof last[field] === 'string')
  return key === undefined ? last : { ...last, [key]: 'kabuki' }
}
