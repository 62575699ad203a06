// Decides whether two values are equal to Kubernetes (equality.Semantic in k8s.io/apimachinery).
//
// Upstream compares Go values, where an empty list or map equals a missing one, but a pointer to an empty struct does
// not. For example, `namespaceSelector: {}` selects all namespaces. Maps and structs look the same in JSON, so the
// schema is used to distinguish them before any comparison. Decoding drops empty maps
// (`decoders-for-schema-validation.ts`), and storing fills in non-pointer structs (`zero-values.ts`). A `{}` that
// appears in only one of two such objects is therefore a real difference.

import { deepEqual, isMap, setOwn } from './compare-clone-and-validate-metadata.js'
import { parseQuantity } from './quantity.js'
import type { Schemas } from './schema.js'
import { indexAt, type SchemaIndex, schemaIndexer } from './schema-index.js'

/** Compares parts of decoded objects. A null and an empty list equal a missing value. */
export function semanticEqual(a: unknown, b: unknown): boolean {
  if (a === b || (isNil(a) && isNil(b))) return true
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((item, index) => semanticEqual(item, b[index]))
  if (!isMap(a) || !isMap(b)) return false
  for (const name in a) if (!semanticEqual(a[name], Object.hasOwn(b, name) ? b[name] : undefined)) return false
  for (const name in b) if (!Object.hasOwn(a, name) && !isNil(b[name])) return false
  return true
}

const isNil = (value: unknown): boolean =>
  value === undefined || value === null || (Array.isArray(value) && value.length === 0)

type StringMap = Readonly<Record<string, string>>

/** Compares maps that a program has built, such as labels. An empty map equals a missing one. */
export const sameMap = (a: StringMap = {}, b: StringMap = {}): boolean => deepEqual(a, b)

/** `1Ki` and `1024` are the same quantity. */
export function sameQuantity(a: unknown, b: unknown): boolean {
  if (a === b || typeof a !== 'string' || typeof b !== 'string') return a === b
  const [left, right] = [parseQuantity(a), parseQuantity(b)]
  return left.ok && right.ok && left.quantity.nano === right.quantity.nano
}

export const sameQuantities = (a: StringMap = {}, b: StringMap = {}): boolean =>
  Object.keys(a).length === Object.keys(b).length && Object.keys(a).every(name => sameQuantity(a[name], b[name]))

const quantitiesOf = schemaIndexer(({ ref }) => ref === 'io.k8s.apimachinery.pkg.api.resource.Quantity' || undefined)

/**
 * Returns `old` with every unchanged quantity spelled as in `object`, so that `semanticEqual` finds them equal. Neither
 * is changed.
 */
export function withSpellingOf<T extends object>(schemas: Schemas, model: string, old: T, object: T): T {
  const index = quantitiesOf(schemas, model)
  return index === undefined ? old : (respell(old, object, index) as T)
}

function respell(old: unknown, current: unknown, index: SchemaIndex<true>): unknown {
  if (old === current) return old
  if (Array.isArray(old) && Array.isArray(current)) return old.map((item, at) => respell(item, current[at], index))
  if (!isMap(old) || !isMap(current)) return index.mark && sameQuantity(old, current) ? current : old
  let result = old
  for (const name in old) {
    const inner = indexAt(index, name)
    const value = inner === undefined ? old[name] : respell(old[name], current[name], inner)
    if (value === old[name]) continue
    if (result === old) result = { ...old }
    setOwn(result, name, value)
  }
  return result
}
