// Go writes the zero value of an unset field that it may not omit, such as `restartCount: 0`, `lastState: {}` or
// `lastProbeTime: null`. Clients rely on this: those generated from OpenAPI reject an object that lacks a required
// field.
//
// Objects are therefore stored with their zero values and sent to clients as stored. Go's decoder treats a null as an
// absent field. Here, the code that parses an object removes the nulls, so no other code sees them.

import type { Schema, Schemas } from './schema.js'

type Struct = Record<string, unknown>

/** The zero values to fill in for one model. Fields with no zero values below them are not visited. */
interface ZeroPlan {
  readonly zeros: readonly { readonly name: string; readonly zero: unknown; readonly isList: boolean }[]
  readonly children: ReadonlyMap<string, { readonly plan: ZeroPlan; readonly isMap: boolean }>
}

/**
 * Returns the object with its model's zero values filled in. The input is not modified, and unchanged subtrees are
 * shared. Custom resources have no zero values.
 */
export function withZeros<T extends object>(schemas: Schemas, model: string, object: T, writesNulls = true): T {
  const plan = planOf(schemas, model)
  return plan === undefined ? object : (fillZeros(object, plan, writesNulls) as T)
}

/** These fields are skipped, because they hold arbitrary JSON from a client or cannot contain nulls. */
const opaqueFields = new Set(['data', 'parameters', 'openAPIV3Schema', 'managedFields'])

/** Removes the nulls, in place, from a value that was just parsed from `text`. */
export function withoutNulls<T>(value: T, text: string): T {
  if (text.includes('":null')) dropNulls(value)
  return value
}

function dropNulls(value: unknown): void {
  if (Array.isArray(value)) for (const item of value) dropNulls(item)
  else if (typeof value === 'object') {
    const struct = value as Struct
    let nulls: string[] | undefined
    for (const name in struct) {
      const child = struct[name]
      if (child === null) nulls = [name, ...(nulls ?? [])]
      else if (typeof child === 'object' && !opaqueFields.has(name)) dropNulls(child)
    }
    // Nulls are deleted in reverse order. They are written last, and V8 keeps an object fast if only its last property
    // is deleted.
    if (nulls !== undefined) for (const name of nulls) delete struct[name]
  }
}

const plans = new WeakMap<Schema, ZeroPlan | undefined>()

function planOf(schemas: Schemas, model: string): ZeroPlan | undefined {
  const schema = schemas.get(model)
  if (schema === undefined || plans.has(schema)) return schema && plans.get(schema)
  // This ends the recursion for the self-referential schema in a CustomResourceDefinition, which has no zero values
  // that matter.
  plans.set(schema, undefined)
  const children = Object.entries(schema.properties ?? {}).flatMap(([name, { ref, items, additionalProperties }]) => {
    const inner = ref ?? items?.ref ?? additionalProperties?.ref
    const plan = inner === undefined ? undefined : planOf(schemas, inner)
    return plan === undefined ? [] : [[name, { plan, isMap: additionalProperties !== undefined }] as const]
  })
  const zeros = Object.entries(schema.zeros ?? {})
    .map(([name, zero]) => ({ name, zero, isList: schema.properties?.[name]?.type === 'array' }))
    .sort((a, b) => Number(a.zero === null) - Number(b.zero === null))
  if (zeros.length + children.length > 0) plans.set(schema, { zeros, children: new Map(children) })
  return plans.get(schema)
}

function fillZeros(value: object, plan: ZeroPlan, writesNulls: boolean): object {
  if (Array.isArray(value)) {
    let items: unknown[] | undefined
    for (let index = 0; index < value.length; index++) {
      const item = fillZeros(value[index], plan, writesNulls)
      if (item === value[index]) continue
      items ??= [...value]
      items[index] = item
    }
    return items ?? value
  }
  let struct = value as Struct
  for (let index = 0; index < plan.zeros.length; index++) {
    const { name, zero, isList } = plan.zeros[index] as ZeroPlan['zeros'][number]
    if (zero === null && !writesNulls) continue
    // Upstream stores protobuf, from which an empty list comes back as null.
    if (struct[name] !== undefined && !(isList && (struct[name] as unknown[] | null)?.length === 0)) continue
    if (struct === value) struct = { ...struct }
    struct[name] = typeof zero === 'object' && zero !== null ? {} : zero
  }
  if (plan.children.size === 0) return struct
  // The loop covers the fields that are present instead of all possible ones. A volume, for example, has only one of
  // thirty.
  for (const name in struct) {
    const child = struct[name]
    const inner = typeof child === 'object' && child !== null ? plan.children.get(name) : undefined
    if (inner === undefined) continue
    const completed = (inner.isMap ? fillZerosInMap : fillZeros)(child as object, inner.plan, writesNulls)
    if (completed === child) continue
    if (struct === value) struct = { ...struct }
    struct[name] = completed
  }
  return struct
}

const fillZerosInMap = (map: object, plan: ZeroPlan, writesNulls: boolean): object =>
  Object.fromEntries(Object.entries(map).map(([key, item]) => [key, fillZeros(item, plan, writesNulls)]))
