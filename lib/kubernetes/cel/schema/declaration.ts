// Derives the CEL type and the size limits of a value from its schema, for type checking and cost estimation
// (apiserver, pkg/cel/common/schemas.go).
//
// Declarations are created lazily and cached per schema, because CRDs are large and rules read only a few of their
// fields.

import { listOf, mapOf, type Type, types } from '../checking/typing.js'
import { itemsOf, type RuleSchema, valuesOf, withHeader } from './json-schema.js'
import { escapeName, isReserved } from './names.js'

/** The request size limit also bounds every value that has no limit of its own. */
export const requestBytesMax = 3 * 1024 * 1024

export interface Declaration {
  readonly type: Type
  /** The maximum number of characters, items or entries, or 0 for a type that has no size. */
  readonly elementsMax: number
  /** For an object's name, this replaces `elementsMax` when the `CELBoundedNames` gate is on. */
  readonly nameElementsMax?: number
  /** The minimum size of the value when it is serialized as JSON. */
  readonly bytesMin: number
  /** The element type of a list or map. */
  readonly inner?: Declaration
  readonly field?: (name: string) => Declaration | undefined
  /** Maps a field name in an expression to the property name in the schema. */
  readonly ownName?: (field: string) => string | undefined
}

const known = new WeakMap<RuleSchema, Declaration | 'none'>()

/** Returns undefined if the schema specifies no type, in which case expressions cannot use the value. */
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
  // In addition to its value, a map entry needs at least two quotes, a colon, a comma and a key.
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

/** Maps each time format to its CEL type and its minimum and maximum length in JSON. */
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
  // `maxLength` counts characters, and each character can take four bytes.
  if (maxLength !== undefined) return { type, bytesMin: 2, elementsMax: limit(maxLength) * (isBytes ? 1 : 4) }
  const longest = isBytes ? 0 : Math.max(0, ...(choices ?? []).map(choice => (typeof choice === 'string' ? choice.length : 0)))
  return { type, bytesMin: 2, elementsMax: (choices?.length ?? 0) > 0 && !isBytes ? longest : requestBytesMax - 2 }
}

/** Returns the maximum size of the value at a path. The first segment of the path is the variable name. */
export function sizeWithin(root: Declaration, [, ...steps]: readonly string[], boundsNames: boolean): number | undefined {
  let at: Declaration | undefined = root
  for (const step of steps) {
    if (step === '@keys') return at?.type.kind === 'map' ? 0 : undefined
    at = step === '@items' || step === '@values' ? at?.inner : at?.field?.(step)
    if (at === undefined) return undefined
  }
  return (boundsNames ? at.nameElementsMax : undefined) ?? at.elementsMax
}
