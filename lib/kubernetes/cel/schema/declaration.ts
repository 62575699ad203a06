// Declaration: what a schema says of a value, for the checker and for the estimate of costs (apiserver, pkg/cel/common/schemas.go).
//
// Parts are declared when they are asked for, and once for each schema: definitions are large, and rules look at little of them.

import { listOf, mapOf, type Type, types } from '../checking/typing.js'
import { itemsOf, type RuleSchema, valuesOf, withHeader } from './json-schema.js'
import { escapeName, isReserved } from './names.js'

/** The request size limit also bounds every value that has no limit of its own. */
export const requestBytesMax = 3 * 1024 * 1024

export interface Declaration {
  readonly type: Type
  /** Characters, items or entries; 0 of what has none. */
  readonly elementsMax: number
  /** The same of an object's name, where names count as bounded. */
  readonly nameElementsMax?: number
  /** The fewest that it takes as JSON. */
  readonly bytesMin: number
  /** The element type of a list or map. */
  readonly inner?: Declaration
  readonly field?: (name: string) => Declaration | undefined
  /** What the schema calls a field that expressions call so. */
  readonly ownName?: (field: string) => string | undefined
}

const known = new WeakMap<RuleSchema, Declaration | 'none'>()

/** Undefined: expressions can't use it, since its type is not said. */
export function declarationOf(given: RuleSchema, isObject = given['x-kubernetes-embedded-resource'] === true): Declaration | undefined {
  const schema = isObject ? withHeader(given) : given
  const before = known.get(schema)
  if (before !== undefined) return before === 'none' ? undefined : before
  const declaration = declare(schema)
  known.set(schema, declaration ?? 'none')
  return declaration
}

function declare(schema: RuleSchema): Declaration | undefined {
  if (schema['x-kubernetes-int-or-string'] === true) {
    return { type: types.dyn, bytesMin: 1, elementsMax: schema.maxLength === undefined ? requestBytesMax - 2 : limit(schema.maxLength) * 4 }
  }
  switch (schema.type) {
    case 'array':
      return declareList(schema)
    case 'object':
      return declareObject(schema)
    case 'string':
      return { ...declareText(schema), ...(schema.nameLengthMax !== undefined && { nameElementsMax: limit(schema.nameLengthMax) * 4 }) }
    case 'boolean':
      return { type: types.bool, elementsMax: 0, bytesMin: 4 }
    case 'number':
      return { type: types.double, elementsMax: 0, bytesMin: 1 }
    case 'integer':
      return { type: types.int, elementsMax: 0, bytesMin: 1 }
    default:
      return undefined
  }
}

const limit = (value: number): number => Math.max(0, value)

function declareList(schema: RuleSchema): Declaration | undefined {
  const items = itemsOf(schema)
  const inner = items === undefined ? undefined : declarationOf(items)
  if (inner === undefined) return undefined
  const elementsMax = schema.maxItems === undefined ? Math.floor((requestBytesMax - 2) / (inner.bytesMin + 1)) : limit(schema.maxItems)
  return { type: listOf(inner.type), elementsMax, bytesMin: 2, inner }
}

function declareObject(schema: RuleSchema): Declaration | undefined {
  const values = valuesOf(schema)
  if (values === undefined) return declareFields(schema)
  const inner = declarationOf(values)
  if (inner === undefined) return undefined
  // A pair has two quotes, a colon, a comma and a key, at least.
  const elementsMax =
    schema.maxProperties === undefined ? Math.floor((requestBytesMax - 2) / (inner.bytesMin + 6)) : limit(schema.maxProperties)
  return { type: mapOf(types.string, inner.type), elementsMax, bytesMin: 2, inner }
}

function declareFields({ properties = {}, required = [] }: RuleSchema): Declaration {
  let names: ReadonlyMap<string, string> | undefined
  const ownName = (field: string): string | undefined => {
    names ??= new Map(Object.keys(properties).flatMap(own => (escapeName(own) === undefined ? [] : [[escapeName(own) as string, own]])))
    return names.get(isReserved(field) ? `__${field}__` : field)
  }
  const field = (name: string): Declaration | undefined => {
    const own = ownName(name)
    return own === undefined ? undefined : declarationOf(properties[own] as RuleSchema)
  }
  let bytesMin = 2
  for (const name of required) {
    const property = Object.hasOwn(properties, name) ? (properties[name] as RuleSchema) : undefined
    const declared = property === undefined || property.default !== undefined ? undefined : declarationOf(property)
    if (declared !== undefined) bytesMin += name.length + declared.bytesMin + 4
  }
  const type: Type = { kind: 'object', name: 'object', parts: [], field: name => field(name)?.type }
  return { type, elementsMax: 0, bytesMin, field, ownName }
}

/** By format: its type, and the fewest and most characters that it takes in JSON. */
const texts: Readonly<Record<string, readonly [Type, number, number]>> = {
  duration: [types.duration, 3, 32],
  date: [types.timestamp, 12, 12],
  'date-time': [types.timestamp, 21, 32]
}

function declareText({ format = '', maxLength, enum: choices }: RuleSchema): Declaration {
  const timed = Object.hasOwn(texts, format) ? texts[format] : undefined
  if (timed !== undefined) return { type: timed[0], bytesMin: timed[1], elementsMax: timed[2] }
  const isBytes = format === 'byte'
  const type = isBytes ? types.bytes : types.string
  // A limit counts characters, of which each may take four bytes.
  if (maxLength !== undefined) return { type, bytesMin: 2, elementsMax: limit(maxLength) * (isBytes ? 1 : 4) }
  const longest = isBytes ? 0 : Math.max(0, ...(choices ?? []).map(choice => (typeof choice === 'string' ? choice.length : 0)))
  return { type, bytesMin: 2, elementsMax: (choices?.length ?? 0) > 0 && !isBytes ? longest : requestBytesMax - 2 }
}

/** How much there can be at a place below a variable; the variable itself comes first in the path. */
export function sizeWithin(root: Declaration, [, ...steps]: readonly string[], boundsNames: boolean): number | undefined {
  let at: Declaration | undefined = root
  for (const step of steps) {
    if (step === '@keys') return at?.type.kind === 'map' ? 0 : undefined
    at = step === '@items' || step === '@values' ? at?.inner : at?.field?.(step)
    if (at === undefined) return undefined
  }
  return (boundsNames ? at.nameElementsMax : undefined) ?? at.elementsMax
}
