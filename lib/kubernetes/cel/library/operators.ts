// The CEL operators, including equality, ordering and arithmetic. An arithmetic overflow is an error (cel-go,
// common/stdlib and common/types).

import { concatBytes } from '../../../runtime/std/index.js'
import { compare, equals } from '../values/comparison.js'
import type { CostMeter } from '../values/cost-meter.js'
import {
  Duration,
  ErrorValue,
  emptyOptional,
  List,
  MapValue,
  noOverload,
  Optional,
  Timestamp,
  toMapKey,
  Uint,
  type Value
} from '../values/value.js'
import type { FunctionImplementation, FunctionLibrary } from './function-signature-parser.js'

const intMin = -(2n ** 63n)
const intMax = 2n ** 63n - 1n
const uintMax = 2n ** 64n - 1n
/** Timestamps range from year 1 to year 9999. */
const secondsMin = -62_135_596_800n
const secondsMax = 253_402_300_799n
const nanosPerSecond = 1_000_000_000n

export const checkedInt = (value: bigint): Value =>
  value < intMin || value > intMax ? new ErrorValue('integer overflow') : value
export const checkedUint = (value: bigint): Value =>
  value < 0n || value > uintMax ? new ErrorValue('unsigned integer overflow') : new Uint(value)
export const checkedDuration = (nanos: bigint): Value =>
  nanos < intMin || nanos > intMax ? new ErrorValue('duration overflow') : new Duration(nanos)
export function checkedTimestamp(nanos: bigint, offsetMinutes = 0): Value {
  const isInRange = nanos >= secondsMin * nanosPerSecond && nanos < (secondsMax + 1n) * nanosPerSecond
  return isInRange ? new Timestamp(nanos, offsetMinutes) : new ErrorValue('timestamp overflow')
}

const arithmeticOverloads = (
  ints: (a: bigint, b: bigint) => bigint | ErrorValue,
  doubles?: (a: number, b: number) => number
): Readonly<Record<string, FunctionImplementation>> => ({
  '(int, int) -> int': (a: bigint, b: bigint) => {
    const result = ints(a, b)
    return typeof result === 'bigint' ? checkedInt(result) : result
  },
  '(uint, uint) -> uint': (a: Uint, b: Uint) => {
    const result = ints(a.value, b.value)
    return typeof result === 'bigint' ? checkedUint(result) : result
  },
  ...(doubles === undefined ? {} : { '(double, double) -> double': doubles })
})

const comparable = ['bool', 'int', 'uint', 'double', 'string', 'bytes', 'timestamp', 'duration']
const mixedNumericTypes = ['int, uint', 'int, double', 'uint, int', 'uint, double', 'double, int', 'double, uint']
const orderingOverloads = (holds: (order: number) => boolean): Readonly<Record<string, FunctionImplementation>> => {
  const run = (a: Value, b: Value, meter: CostMeter): Value => {
    const order = compare(a, b, meter)
    return typeof order === 'number' ? holds(order) : order
  }
  return Object.fromEntries(
    [...comparable.map(type => `${type}, ${type}`), ...mixedNumericTypes].map(types => [`(${types}) -> bool`, run])
  )
}

/** Concatenates two lists. As in upstream, they are merged instead if the first is a set or a list with map keys. */
export function addLists(a: List, b: List, meter: CostMeter): Value {
  meter.addWork(a.size + b.size)
  const { identity } = a
  if (identity === undefined) return new List([...a.items, ...b.items])
  const items = new Map(a.items.map(item => [identity(item), item]))
  for (const item of b.items) items.set(identity(item), item)
  return new List([...items.values()], identity)
}

export function contains(list: List, searched: Value, meter: CostMeter): boolean {
  return list.items.some(item => equals(item, searched, meter) === true)
}

export function listItemAt(list: List, at: Value): Value {
  const key = toMapKey(at)
  if (typeof key !== 'bigint') return new ErrorValue('unsupported index value in list')
  return key >= 0n && key < BigInt(list.size)
    ? (list.items[Number(key)] as Value)
    : new ErrorValue(`index out of bounds: ${key}`)
}

function indexIfPresent(operand: List | MapValue | Optional, key: Value): Value {
  const container = operand instanceof Optional ? operand.value : operand
  const found =
    container instanceof List
      ? listItemAt(container, key)
      : container instanceof MapValue
        ? container.get(key)
        : undefined
  return found === undefined || found instanceof ErrorValue ? emptyOptional : new Optional(found)
}

const checkedDivision = (divide: (a: bigint, b: bigint) => bigint, message: string) => (a: bigint, b: bigint) =>
  b === 0n ? new ErrorValue(message) : divide(a, b)

export const operatorsLibrary: FunctionLibrary = {
  '!_': { '(bool) -> bool': (value: boolean) => !value },
  '-_': { '(int) -> int': (value: bigint) => checkedInt(-value), '(double) -> double': (value: number) => -value },
  '_==_': { '(A, A) -> bool': (a: Value, b: Value, meter: CostMeter) => equals(a, b, meter) },
  '_!=_': {
    '(A, A) -> bool': (a: Value, b: Value, meter: CostMeter) => {
      const result = equals(a, b, meter)
      return typeof result === 'boolean' ? !result : result
    }
  },
  '_+_': {
    ...arithmeticOverloads(
      (a, b) => a + b,
      (a, b) => a + b
    ),
    '(string, string) -> string': (a: string, b: string) => a + b,
    '(bytes, bytes) -> bytes': (a: Uint8Array, b: Uint8Array) => concatBytes([a, b]),
    '(list(A), list(A)) -> list(A)': addLists,
    '(duration, duration) -> duration': (a: Duration, b: Duration) => checkedDuration(a.nanos + b.nanos),
    '(duration, timestamp) -> timestamp': (a: Duration, b: Timestamp) =>
      checkedTimestamp(a.nanos + b.nanos, b.offsetMinutes),
    '(timestamp, duration) -> timestamp': (a: Timestamp, b: Duration) =>
      checkedTimestamp(a.nanos + b.nanos, a.offsetMinutes)
  },
  '_-_': {
    ...arithmeticOverloads(
      (a, b) => a - b,
      (a, b) => a - b
    ),
    '(duration, duration) -> duration': (a: Duration, b: Duration) => checkedDuration(a.nanos - b.nanos),
    '(timestamp, duration) -> timestamp': (a: Timestamp, b: Duration) =>
      checkedTimestamp(a.nanos - b.nanos, a.offsetMinutes),
    '(timestamp, timestamp) -> duration': (a: Timestamp, b: Timestamp) => checkedDuration(a.nanos - b.nanos)
  },
  '_*_': arithmeticOverloads(
    (a, b) => a * b,
    (a, b) => a * b
  ),
  '_/_': arithmeticOverloads(
    checkedDivision((a, b) => a / b, 'division by zero'),
    (a, b) => a / b
  ),
  '_%_': arithmeticOverloads(checkedDivision((a, b) => a % b, 'modulus by zero')),
  '_<_': orderingOverloads(order => order < 0),
  '_<=_': orderingOverloads(order => order <= 0),
  '_>_': orderingOverloads(order => order > 0),
  '_>=_': orderingOverloads(order => order >= 0),
  '@in': {
    '(A, list(A)) -> bool': (searched: Value, list: List, meter: CostMeter) => contains(list, searched, meter),
    '(A, map(A, B)) -> bool': (searched: Value, map: MapValue) => map.get(searched) !== undefined
  },
  '_[_]': {
    '(list(A), int) -> A': listItemAt,
    '(map(A, B), A) -> B': (map: MapValue, key: Value) => {
      const found = map.at(key)
      return found === undefined ? noSuchKey(key) : found
    },
    '(optional(list(A)), int) -> optional(A)': indexIfPresent,
    '(optional(map(A, B)), A) -> optional(B)': indexIfPresent
  },
  '_[?_]': {
    '(list(A), int) -> optional(A)': indexIfPresent,
    '(map(A, B), A) -> optional(B)': indexIfPresent,
    '(optional(list(A)), int) -> optional(A)': indexIfPresent,
    '(optional(map(A, B)), A) -> optional(B)': indexIfPresent
  },
  // These operators short-circuit or ignore errors, so the interpreter implements them itself. Only their signatures
  // are used.
  '_&&_': { '(bool, bool) -> bool': () => noOverload },
  '_||_': { '(bool, bool) -> bool': () => noOverload },
  '_?_:_': { '(bool, A, A) -> A': () => noOverload },
  '@not_strictly_false': { '(bool) -> bool': () => noOverload }
}

export const noSuchKey = (key: Value): ErrorValue =>
  new ErrorValue(`no such key: ${key instanceof Uint ? key.value : String(key)}`)
