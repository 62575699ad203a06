// The CEL functions for optional values (cel-go, cel/library.go). `or` and `orValue` evaluate their argument lazily, so
// the interpreter implements them itself.

import {
  Duration,
  ErrorValue,
  emptyOptional,
  List,
  MapValue,
  noOverload,
  Optional,
  Timestamp,
  Uint,
  type Value
} from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'

/** Go's zero time, which is the first second of year 1. */
const zeroTimeNanos = -62_135_596_800_000_000_000n

function isZero(value: Value): boolean {
  if (value === null || value === false || value === '' || value === 0 || value === 0n) return true
  if (value instanceof Uint) return value.value === 0n
  if (value instanceof List || value instanceof MapValue) return value.size === 0
  if (value instanceof Uint8Array) return value.length === 0
  if (value instanceof Duration) return value.nanos === 0n
  return value instanceof Timestamp && value.nanos === zeroTimeNanos
}

const toOptional = (value: Value | undefined): Value => (value === undefined ? emptyOptional : new Optional(value))

function presentValues({ items }: List): Value {
  const values: Value[] = []
  for (const item of items) {
    if (!(item instanceof Optional)) return new ErrorValue('value is not optional')
    if (item.value !== undefined) values.push(item.value)
  }
  return new List(values)
}

export const optionalsLibrary: FunctionLibrary = {
  'optional.of': { '(A) -> optional(A)': (value: Value) => new Optional(value) },
  'optional.ofNonZeroValue': {
    '(A) -> optional(A)': (value: Value) => (isZero(value) ? emptyOptional : new Optional(value))
  },
  'optional.none': { '() -> optional(A)': () => emptyOptional },
  'optional.unwrap': { '(list(optional(A))) -> list(A)': presentValues },
  unwrapOpt: { 'list(optional(A)).() -> list(A)': presentValues },
  value: {
    'optional(A).() -> A': ({ value }: Optional) =>
      value === undefined ? new ErrorValue('optional.none() dereference') : value
  },
  hasValue: { 'optional(A).() -> bool': ({ value }: Optional) => value !== undefined },
  first: { 'list(A).() -> optional(A)': ({ items }: List) => toOptional(items[0]) },
  last: { 'list(A).() -> optional(A)': ({ items }: List) => toOptional(items.at(-1)) },
  or: { 'optional(A).(optional(A)) -> optional(A)': () => noOverload },
  orValue: { 'optional(A).(A) -> A': () => noOverload }
}
