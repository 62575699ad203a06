// Reads the schema of a custom resource, and edits an object at a path.

import { isMap } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'

/** The parts of a structural OpenAPI schema that decide which values to try. */
export interface FieldSchema {
  readonly type?: string
  readonly format?: string
  readonly pattern?: string
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, FieldSchema>>
  readonly additionalProperties?: FieldSchema | boolean
  readonly items?: FieldSchema
  readonly 'x-kubernetes-int-or-string'?: boolean
}

export type FieldPath = readonly (string | number)[]

export const formatFieldPath = (path: FieldPath): string =>
  path.map(segment => (typeof segment === 'number' ? `[${segment}]` : `.${segment}`)).join('')

export function childOf(value: unknown, segment: FieldPath[number]): unknown {
  if (typeof segment === 'number') return Array.isArray(value) ? value[segment] : undefined
  return (isMap(value) ? getOwn(value, segment) : undefined) ?? undefined
}

/** Returns the schema of a map's values. */
export const entrySchemaOf = (schema: FieldSchema | undefined): FieldSchema | undefined =>
  typeof schema?.additionalProperties === 'object' ? schema.additionalProperties : undefined

export const childSchemaOf = (schema: FieldSchema | undefined, segment: FieldPath[number]): FieldSchema | undefined =>
  typeof segment === 'number' ? schema?.items : (getOwn(schema?.properties, segment) ?? entrySchemaOf(schema))

export const hasProperties = ({ properties }: FieldSchema, ...names: readonly string[]): boolean =>
  names.every(name => getOwn(properties, name) !== undefined)

/**
 * Returns a copy with the value at the path, or without the field if the value is undefined. `create` supplies missing
 * parents.
 */
export function withValue<T>(
  object: T,
  path: FieldPath,
  value: unknown,
  create: (path: FieldPath) => unknown = () => ({})
): T {
  const put = (parent: unknown, depth: number): unknown => {
    const segment = path[depth]
    if (segment === undefined) return value
    const container = parent ?? create(path.slice(0, depth))
    const child = put(childOf(container, segment), depth + 1)
    if (typeof segment === 'number')
      return (Array.isArray(container) ? container : []).toSpliced(segment, 1, ...(child === undefined ? [] : [child]))
    return Object.fromEntries(
      Object.entries({ ...(container as object), [segment]: child }).filter(([, entry]) => entry !== undefined)
    )
  }
  return put(object, 0) as T
}

/** Returns the JSON merge patch that `kubectl apply` sends for a custom object. */
export function mergePatchOf(from: unknown, to: unknown): unknown {
  if (!isMap(from) || !isMap(to)) return to ?? null
  return Object.fromEntries(
    Object.keys({ ...from, ...to }).map(name => [name, mergePatchOf(childOf(from, name), childOf(to, name))])
  )
}
