// Determines the run-time type of a value. The elements of lists and maps are not inspected, so `type([1]) == list` is
// true.

import { listOf, mapOf, optionalOf, type Type, typeOfType, types } from '../checking/static-datatype-definitions.js'
import {
  Duration,
  ErrorValue,
  List,
  MapValue,
  OpaqueValue,
  Optional,
  StructValue,
  Timestamp,
  TypeValue,
  Uint,
  type Value
} from './value.js'

export const anyList = listOf(types.dyn)
export const anyMap = mapOf(types.dyn, types.dyn)
export const anyOptional = optionalOf(types.dyn)
export const anyType = typeOfType(types.dyn)

export function typeOf(value: Value): Type {
  switch (typeof value) {
    case 'string':
      return types.string
    case 'bigint':
      return types.int
    case 'boolean':
      return types.bool
    case 'number':
      return types.double
  }
  if (value === null) return types.null
  if (value instanceof List) return anyList
  if (value instanceof MapValue) return anyMap
  if (value instanceof StructValue || value instanceof OpaqueValue) return value.type
  if (value instanceof Optional) return anyOptional
  if (value instanceof Uint) return types.uint
  if (value instanceof Duration) return types.duration
  if (value instanceof Timestamp) return types.timestamp
  if (value instanceof Uint8Array) return types.bytes
  return value instanceof TypeValue ? anyType : types.error
}

/** Returns whether the value can be passed for a parameter of this type. */
export function matchesType(value: Value, type: Type): boolean {
  if (type.kind === 'dyn' || type.kind === 'variable') return !(value instanceof ErrorValue)
  const actual = typeOf(value)
  return actual.kind === type.kind && (actual.kind !== 'special' || actual.name === type.name)
}
