// Zeros: Go writes a field that it may not leave out even if nobody set it: `restartCount: 0`, `lastState: {}`, `lastProbeTime: null`. Clients
// count on that: those that are generated from the OpenAPI refuse an object without a required field.
//
// So objects are stored with their zeros, and go to clients as they are stored. To Go's decoder a null is the same as nothing, and so it is
// here: whoever reads an object takes the nulls out, and no other code meets one.

import { shallowCopy } from './meta.js'
import type { Schema, Schemas } from './schema.js'

type Struct = Record<string, unknown>

/** What there is to fill in of one model. Fields below which there is nothing are not visited. */
interface Plan {
  readonly zeros: readonly { readonly name: string; readonly zero: unknown; readonly isList: boolean }[]
  readonly parts: ReadonlyMap<string, { readonly plan: Plan; readonly isMap: boolean }>
}

/** The object with the zeros of its model; it is not changed, and shares the parts that lack none. Custom kinds have no zeros. */
export function withZeros<T extends object>(schemas: Schemas, model: string, object: T, writesNulls = true): T {
  const plan = planOf(schemas, model)
  return plan === undefined ? object : (filled(object, plan, writesNulls) as T)
}

/** Fields that hold whatever JSON a client sent, or nothing that could be null. */
const opaque = new Set(['data', 'parameters', 'openAPIV3Schema', 'managedFields'])

/** Takes the nulls out of what was just parsed from that text. */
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
      const part = struct[name]
      if (part === null) nulls = [name, ...(nulls ?? [])]
      else if (typeof part === 'object' && !opaque.has(name)) dropNulls(part)
    }
    // Nulls are written last, and V8 keeps an object fast if it loses its last property.
    if (nulls !== undefined) for (const name of nulls) delete struct[name]
  }
}

const plans = new WeakMap<Schema, Plan | undefined>()

function planOf(schemas: Schemas, model: string): Plan | undefined {
  const schema = schemas.get(model)
  if (schema === undefined || plans.has(schema)) return schema && plans.get(schema)
  plans.set(schema, undefined) // The schema in a CustomResourceDefinition contains itself; it has no zeros to speak of.
  const parts = Object.entries(schema.properties ?? {}).flatMap(([name, { ref, items, additionalProperties }]) => {
    const inner = ref ?? items?.ref ?? additionalProperties?.ref
    const plan = inner === undefined ? undefined : planOf(schemas, inner)
    return plan === undefined ? [] : [[name, { plan, isMap: additionalProperties !== undefined }] as const]
  })
  const zeros = Object.entries(schema.zeros ?? {})
    .map(([name, zero]) => ({ name, zero, isList: schema.properties?.[name]?.type === 'array' }))
    .sort((a, b) => Number(a.zero === null) - Number(b.zero === null))
  if (zeros.length + parts.length > 0) plans.set(schema, { zeros, parts: new Map(parts) })
  return plans.get(schema)
}

function filled(value: object, plan: Plan, writesNulls: boolean): object {
  if (Array.isArray(value)) {
    let items: unknown[] | undefined
    for (let index = 0; index < value.length; index++) {
      const item = filled(value[index], plan, writesNulls)
      if (item === value[index]) continue
      items ??= [...value]
      items[index] = item
    }
    return items ?? value
  }
  let struct = value as Struct
  for (let index = 0; index < plan.zeros.length; index++) {
    const { name, zero, isList } = plan.zeros[index] as Plan['zeros'][number]
    if (zero === null && !writesNulls) continue
    // Upstream stores protobuf, from which an empty list comes back as null.
    if (struct[name] !== undefined && !(isList && (struct[name] as unknown[] | null)?.length === 0)) continue
    if (struct === value) struct = shallowCopy(struct)
    struct[name] = typeof zero === 'object' && zero !== null ? {} : zero
  }
  if (plan.parts.size === 0) return struct
  // By the fields that it has: a volume has one of thirty.
  for (const name in struct) {
    const part = struct[name]
    const inner = typeof part === 'object' && part !== null ? plan.parts.get(name) : undefined
    if (inner === undefined) continue
    const whole = (inner.isMap ? filledMap : filled)(part as object, inner.plan, writesNulls)
    if (whole === part) continue
    if (struct === value) struct = shallowCopy(struct)
    struct[name] = whole
  }
  return struct
}

const filledMap = (map: object, plan: Plan, writesNulls: boolean): object =>
  Object.fromEntries(Object.entries(map).map(([key, item]) => [key, filled(item, plan, writesNulls)]))
