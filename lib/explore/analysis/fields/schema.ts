// Reads the schema of a custom resource, and edits an object at a path.

import { isMap } from '../../../kubernetes/object/index.js'
import { getOwn } from '../../../runtime/std/index.js'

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

export type Path = readonly (string | number)[]

export const pathText = (path: Path): string => path.map(part => (typeof part === 'number' ? `[${part}]` : `.${part}`)).join('')

export function childOf(value: unknown, part: Path[number]): unknown {
  if (typeof part === 'number') return Array.isArray(value) ? value[part] : undefined
  return (isMap(value) ? getOwn(value, part) : undefined) ?? undefined
}

export const schemaOf = (schema: FieldSchema | undefined, part: Path[number]): FieldSchema | undefined =>
  typeof part === 'number' ? schema?.items : getOwn(schema?.properties, part)

export const hasProperties = ({ properties }: FieldSchema, ...names: readonly string[]): boolean =>
  names.every(name => getOwn(properties, name) !== undefined)

/** Returns a copy with the value at the path, or without the field if the value is undefined. `create` supplies missing parents. */
export function withValue<T>(object: T, path: Path, value: unknown, create: (path: Path) => unknown = () => ({})): T {
  const put = (parent: unknown, depth: number): unknown => {
    const part = path[depth]
    if (part === undefined) return value
    const holder = parent ?? create(path.slice(0, depth))
    const child = put(childOf(holder, part), depth + 1)
    if (typeof part === 'number') return (Array.isArray(holder) ? holder : []).toSpliced(part, 1, ...(child === undefined ? [] : [child]))
    return Object.fromEntries(Object.entries({ ...(holder as object), [part]: child }).filter(([, one]) => one !== undefined))
  }
  return put(object, 0) as T
}

/** Returns the JSON merge patch that `kubectl apply` sends for a custom object. */
export function mergePatchOf(from: unknown, to: unknown): unknown {
  if (!isMap(from) || !isMap(to)) return to ?? null
  return Object.fromEntries(Object.keys({ ...from, ...to }).map(name => [name, mergePatchOf(childOf(from, name), childOf(to, name))]))
}
