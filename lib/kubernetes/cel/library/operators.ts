// The CEL operators, including equality, ordering and arithmetic. An arithmetic overflow is an error (cel-go,
// common/stdlib and common/types).

import { concatBytes } from '../../../runtime/std/index.js'
import { compare, equals } from '../values/comparison.js'
import type { Meter } from '../values/meter.js'
import { Dictionary, Duration, Failure, keyOf, List, noOverload, nothing, Optional, Timestamp, Uint, type Value } from '../values/value.js'
import type { Implementation, Library } from './signature.js'

const intMin = -(2n ** 63n)
const intMax = 2n ** 63n - 1n
const uintMax = 2n ** 64n - 1n
/** Timestamps range from year 1 to year 9999. */
const secondsMin = -62_135_596_800n
const secondsMax = 253_402_300_799n
const nanosPerSecond = 1_000_000_000n

export const int = (value: bigint): Value => (value < intMin || value > intMax ? new Failure('integer overflow') : value)
export const uint = (value: bigint): Value => (value < 0n || value > uintMax ? new Failure('unsigned integer overflow') : new Uint(value))
export const duration = (nanos: bigint): Value =>
  nanos < intMin || nanos > intMax ? new Failure('duration overflow') : new Duration(nanos)
export function timestamp(nanos: bigint, offsetMinutes = 0): Value {
  const isKnown = nanos >= secondsMin * nanosPerSecond && nanos < (secondsMax + 1n) * nanosPerSecond
  return isKnown ? new Timestamp(nanos, offsetMinutes) : new Failure('timestamp overflow')
}

const arithmetic = (
  ints: (a: bigint, b: bigint) => bigint | Failure,
  doubles?: (a: number, b: number) => number
): Readonly<Record<string, Implementation>> => ({
  '(int, int) -> int': (a: bigint, b: bigint) => {
    const result = ints(a, b)
    return typeof result === 'bigint' ? int(result) : result
  },
  '(uint, uint) -> uint': (a: Uint, b: Uint) => {
    const result = ints(a.value, b.value)
    return typeof result === 'bigint' ? uint(result) : result
  },
  ...(doubles === undefined ? {} : { '(double, double) -> double': doubles })
})

const comparable = ['bool', 'int', 'uint', 'double', 'string', 'bytes', 'timestamp', 'duration']
const mixed = ['int, uint', 'int, double', 'uint, int', 'uint, double', 'double, int', 'double, uint']
const ordered = (holds: (order: number) => boolean): Readonly<Record<string, Implementation>> => {
  const run = (a: Value, b: Value, meter: Meter): Value => {
    const order = compare(a, b, meter)
    return typeof order === 'number' ? holds(order) : order
  }
  return Object.fromEntries([...comparable.map(type => `${type}, ${type}`), ...mixed].map(types => [`(${types}) -> bool`, run]))
}

/** Concatenates two lists. As in upstream, they are merged instead if the first is a set or a list with map keys. */
export function addLists(a: List, b: List, meter: Meter): Value {
  meter.work(a.size + b.size)
  const { identity } = a
  if (identity === undefined) return new List([...a.items, ...b.items])
  const items = new Map(a.items.map(item => [identity(item), item]))
  for (const item of b.items) items.set(identity(item), item)
  return new List([...items.values()], identity)
}

export function contains(list: List, wanted: Value, meter: Meter): boolean {
  return list.items.some(item => equals(item, wanted, meter) === true)
}

export function index(list: List, at: Value): Value {
  const key = keyOf(at)
  if (typeof key !== 'bigint') return new Failure('unsupported index value in list')
  return key >= 0n && key < BigInt(list.size) ? (list.items[Number(key)] as Value) : new Failure(`index out of bounds: ${key}`)
}

function indexIfPresent(given: List | Dictionary | Optional, key: Value): Value {
  const container = given instanceof Optional ? given.value : given
  const found = container instanceof List ? index(container, key) : container instanceof Dictionary ? container.get(key) : undefined
  return found === undefined || found instanceof Failure ? nothing : new Optional(found)
}

const divided = (by: (a: bigint, b: bigint) => bigint, fault: string) => (a: bigint, b: bigint) =>
  b === 0n ? new Failure(fault) : by(a, b)

export const operators: Library = {
  '!_': { '(bool) -> bool': (value: boolean) => !value },
  '-_': { '(int) -> int': (value: bigint) => int(-value), '(double) -> double': (value: number) => -value },
  '_==_': { '(A, A) -> bool': (a: Value, b: Value, meter: Meter) => equals(a, b, meter) },
  '_!=_': {
    '(A, A) -> bool': (a: Value, b: Value, meter: Meter) => {
      const result = equals(a, b, meter)
      return typeof result === 'boolean' ? !result : result
    }
  },
  '_+_': {
    ...arithmetic(
      (a, b) => a + b,
      (a, b) => a + b
    ),
    '(string, string) -> string': (a: string, b: string) => a + b,
    '(bytes, bytes) -> bytes': (a: Uint8Array, b: Uint8Array) => concatBytes([a, b]),
    '(list(A), list(A)) -> list(A)': addLists,
    '(duration, duration) -> duration': (a: Duration, b: Duration) => duration(a.nanos + b.nanos),
    '(duration, timestamp) -> timestamp': (a: Duration, b: Timestamp) => timestamp(a.nanos + b.nanos, b.offsetMinutes),
    '(timestamp, duration) -> timestamp': (a: Timestamp, b: Duration) => timestamp(a.nanos + b.nanos, a.offsetMinutes)
  },
  '_-_': {
    ...arithmetic(
      (a, b) => a - b,
      (a, b) => a - b
    ),
    '(duration, duration) -> duration': (a: Duration, b: Duration) => duration(a.nanos - b.nanos),
    '(timestamp, duration) -> timestamp': (a: Timestamp, b: Duration) => timestamp(a.nanos - b.nanos, a.offsetMinutes),
    '(timestamp, timestamp) -> duration': (a: Timestamp, b: Timestamp) => duration(a.nanos - b.nanos)
  },
  '_*_': arithmetic(
    (a, b) => a * b,
    (a, b) => a * b
  ),
  '_/_': arithmetic(
    divided((a, b) => a / b, 'division by zero'),
    (a, b) => a / b
  ),
  '_%_': arithmetic(divided((a, b) => a % b, 'modulus by zero')),
  '_<_': ordered(order => order < 0),
  '_<=_': ordered(order => order <= 0),
  '_>_': ordered(order => order > 0),
  '_>=_': ordered(order => order >= 0),
  '@in': {
    '(A, list(A)) -> bool': (wanted: Value, list: List, meter: Meter) => contains(list, wanted, meter),
    '(A, map(A, B)) -> bool': (wanted: Value, map: Dictionary) => map.get(wanted) !== undefined
  },
  '_[_]': {
    '(list(A), int) -> A': index,
    '(map(A, B), A) -> B': (map: Dictionary, key: Value) => {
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
  // These operators short-circuit, so the interpreter implements them itself. Only their signatures are used.
  '_&&_': { '(bool, bool) -> bool': () => noOverload },
  '_||_': { '(bool, bool) -> bool': () => noOverload },
  '_?_:_': { '(bool, A, A) -> A': () => noOverload },
  '@not_strictly_false': { '(bool) -> bool': () => noOverload }
}

export const noSuchKey = (key: Value): Failure => new Failure(`no such key: ${key instanceof Uint ? key.value : String(key)}`)
