// Lists the fields in a kind's schema, and reads and replaces their values.

import type { Schema } from '../../../lib/kubernetes/object/index.js'
import { models } from '../version.js'

/** A number is the index of a list item. */
export type Path = readonly (string | number)[]

export interface Field {
  readonly path: Path
  readonly schema: Schema
  /** The model and its field, such as `core.v1.Container.image`. Many paths lead to one declaration. */
  readonly declaration: string
}

export const resolveRef = (schema: Schema): Schema =>
  schema.ref === undefined ? schema : (models[schema.ref] as Schema)

export function childOf(parent: Schema, step: string | number): Schema {
  const { items, properties, additionalProperties } = resolveRef(parent)
  return items ?? properties?.[step] ?? additionalProperties ?? {}
}

/** Returns a short model name such as `core.v1.Container`. */
export const modelOf = ({ ref = '' }: Schema): string => ref.split('.').slice(-3).join('.')

/** Returns the key to use for a sample entry in a map. */
export const keyOf = ({ goType }: Schema): string => (goType === 'v1.ResourceList' ? 'memory' : 'a')

/**
 * Lists every field below a schema, and one item of each list and map. A model that contains itself is entered once.
 */
export function fieldsOf(schema: Schema, path: Path = [], declaration = '', outer: readonly string[] = []): Field[] {
  if (schema.ref !== undefined && outer.includes(schema.ref)) return []
  const { properties, items, additionalProperties } = resolveRef(schema)
  const isStorage = path.includes('capacity') || /VolumeResource|ClaimStatus/.test(declaration)
  const key = isStorage && /Volume/.test(declaration) ? 'storage' : keyOf(schema)
  const steps = items ? [0] : additionalProperties ? [key] : Object.keys(properties ?? {})
  return steps.flatMap(step => {
    const field = {
      path: [...path, step],
      schema: childOf(schema, step),
      declaration: `${modelOf(schema) || declaration}.${step}`
    }
    return [field, ...fieldsOf(field.schema, field.path, field.declaration, [...outer, schema.ref ?? ''])]
  })
}

export const valueAt = (object: any, path: Path): any => path.reduce((child, step) => child?.[step], object)

/** Returns a copy with that value at the path; undefined removes it. Parents that are missing come from `sample`. */
export function withValue(object: any, [step, ...rest]: Path, value: unknown, sample?: any): any {
  if (step === undefined) return value
  const parent = object ?? sample ?? (typeof step === 'number' ? [] : {})
  const child = withValue(parent[step], rest, value, sample?.[step])
  if (typeof step === 'number')
    return [...parent.slice(0, step), ...(child === undefined ? [] : [child]), ...parent.slice(step + 1)]
  const { [step]: _, ...others } = parent
  return child === undefined ? others : { ...parent, [step]: child }
}

/** Lists the paths of all nested values, with parents before their children. */
export function pathsIn(value: unknown, path: Path = []): Path[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, child]) => {
    const childPath = [...path, Array.isArray(value) ? Number(name) : name]
    return [childPath, ...pathsIn(child, childPath)]
  })
}

/** Returns true if the field is an atomic list or struct, or is inside one. */
export function isInAtomic(schema: Schema, [step, ...rest]: Path): boolean {
  const { listType, mapType } = { ...resolveRef(schema), ...schema }
  return (
    listType === 'atomic' || mapType === 'atomic' || (step !== undefined && isInAtomic(childOf(schema, step), rest))
  )
}
