// Derives the CEL type and the size limits of a value from its schema, for type checking and cost estimation
// (apiserver, pkg/cel/common/schemas.go).
//
// Declarations are created lazily and cached per schema, because CRDs are large and rules read only a few of their
// fields.

import { listOf, mapOf, type Type, types } from '../checking/static-datatype-definitions.js'
import { itemSchemaOf, mapValueSchemaOf, type RuleSchema, withTypeAndObjectMeta } from './json-schema.js'
import { escapeName, isReserved } from './name-escaping.js'

/** The request size limit also bounds every value that has no limit of its own. */
export const requestBytesMax = 3 * 1024 * 1024

export interface TypeDeclaration {
  readonly type: Type
  /** The maximum number of characters, items or entries, or 0 for a type that has no size. */
  readonly elementsMax: number
  /** For an object's name, this replaces `elementsMax` when the `CELBoundedNames` gate is on. */
  readonly nameElementsMax?: number
  /** The minimum size of the value when it is serialized as JSON. */
  readonly bytesMin: number
  /** The element type of a list or map. */
  readonly element?: TypeDeclaration
  readonly field?: (name: string) => TypeDeclaration | undefined
  /** Maps a field name in an expression to the property name in the schema. */
  readonly propertyNameOf?: (field: string) => string | undefined
}

const cache = new WeakMap<RuleSchema, TypeDeclaration | 'none'>()

/** Returns undefined if the schema specifies no type, in which case expressions cannot use the value. */
export function declarationOf(
  declaredSchema: RuleSchema,
  isObject = declaredSchema['x-kubernetes-embedded-resource'] === true
): TypeDeclaration | undefined {
  const schema = isObject ? withTypeAndObjectMeta(declaredSchema) : declaredSchema
  const cached = cache.get(schema)
  if (cached !== undefined) return cached === 'none' ? undefined : cached
  const declaration = declare(schema)
  cache.set(schema, declaration ?? 'none')
  return declaration
}

function declare(schema: RuleSchema): TypeDeclaration | undefined {
  if (schema['x-kubernetes-int-or-string'] === true) {
    return {
      type: types.dyn,
      bytesMin: 1,
      elementsMax: schema.maxLength === undefined ? requestBytesMax - 2 : nonNegative(schema.maxLength) * 4
    }
  }
  switch (schema.type) {
    case 'array':
      return declareList(schema)
    case 'object':
      return declareObject(schema)
    case 'string':
      return {
        ...declareString(schema),
        ...(schema.nameLengthMax !== undefined && { nameElementsMax: nonNegative(schema.nameLengthMax) * 4 })
      }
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

const nonNegative = (value: number): number => Math.max(0, value)

function declareList(schema: RuleSchema): TypeDeclaration | undefined {
  const items = itemSchemaOf(schema)
  const element = items === undefined ? undefined : declarationOf(items)
  if (element === undefined) return undefined
  const elementsMax =
    schema.maxItems === undefined
      ? Math.floor((requestBytesMax - 2) / (element.bytesMin + 1))
      : nonNegative(schema.maxItems)
  return { type: listOf(element.type), elementsMax, bytesMin: 2, element }
}

function declareObject(schema: RuleSchema): TypeDeclaration | undefined {
  const values = mapValueSchemaOf(schema)
  if (values === undefined) return declareFields(schema)
  const element = declarationOf(values)
  if (element === undefined) return undefined
  // In addition to its value, a map entry needs at least two quotes, a colon, a comma and a key.
  const elementsMax =
    schema.maxProperties === undefined
      ? Math.floor((requestBytesMax - 2) / (element.bytesMin + 6))
      : nonNegative(schema.maxProperties)
  return { type: mapOf(types.string, element.type), elementsMax, bytesMin: 2, element }
}

function declareFields({ properties = {}, required = [] }: RuleSchema): TypeDeclaration {
  let names: ReadonlyMap<string, string> | undefined
  const propertyNameOf = (field: string): string | undefined => {
    names ??= new Map(
      Object.keys(properties).flatMap(propertyName =>
        escapeName(propertyName) === undefined ? [] : [[escapeName(propertyName) as string, propertyName]]
      )
    )
    return names.get(isReserved(field) ? `__${field}__` : field)
  }
  const field = (name: string): TypeDeclaration | undefined => {
    const propertyName = propertyNameOf(name)
    return propertyName === undefined ? undefined : declarationOf(properties[propertyName] as RuleSchema)
  }
  let bytesMin = 2
  for (const name of required) {
    const property = Object.hasOwn(properties, name) ? (properties[name] as RuleSchema) : undefined
    const declared = property === undefined || property.default !== undefined ? undefined : declarationOf(property)
    if (declared !== undefined) bytesMin += name.length + declared.bytesMin + 4
  }
  const type: Type = { kind: 'object', name: 'object', parameters: [], field: name => field(name)?.type }
  return { type, elementsMax: 0, bytesMin, field, propertyNameOf }
}

/** Maps each time format to its CEL type and its minimum and maximum length in JSON. */
const timeFormats: Readonly<Record<string, readonly [Type, number, number]>> = {
  duration: [types.duration, 3, 32],
  date: [types.timestamp, 12, 12],
  'date-time': [types.timestamp, 21, 32]
}

function declareString({ format = '', maxLength, enum: choices }: RuleSchema): TypeDeclaration {
  const timeFormat = Object.hasOwn(timeFormats, format) ? timeFormats[format] : undefined
  if (timeFormat !== undefined) return { type: timeFormat[0], bytesMin: timeFormat[1], elementsMax: timeFormat[2] }
  const isBytes = format === 'byte'
  const type = isBytes ? types.bytes : types.string
  // `maxLength` counts characters, and each character can take four bytes.
  if (maxLength !== undefined) return { type, bytesMin: 2, elementsMax: nonNegative(maxLength) * (isBytes ? 1 : 4) }
  const longest = isBytes
    ? 0
    : Math.max(0, ...(choices ?? []).map(choice => (typeof choice === 'string' ? choice.length : 0)))
  return { type, bytesMin: 2, elementsMax: (choices?.length ?? 0) > 0 && !isBytes ? longest : requestBytesMax - 2 }
}

/** Returns the maximum size of the value at a path. The first segment of the path is the variable name. */
export function maxSizeAtPath(
  root: TypeDeclaration,
  [, ...steps]: readonly string[],
  boundsNames: boolean
): number | undefined {
  let current: TypeDeclaration | undefined = root
  for (const step of steps) {
    if (step === '@keys') return current?.type.kind === 'map' ? 0 : undefined
    current = step === '@items' || step === '@values' ? current?.element : current?.field?.(step)
    if (current === undefined) return undefined
  }
  return (boundsNames ? current.nameElementsMax : undefined) ?? current.elementsMax
}
