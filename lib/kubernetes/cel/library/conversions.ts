// The CEL type conversion functions. A value that cannot be converted causes an evaluation error, not a compilation
// error.

import { parseGoDuration } from '../../../runtime/std/index.js'
import { typeOf } from '../values/runtime-typing.js'
import { type Duration, ErrorValue, type Timestamp, TypeValue, Uint, type Value } from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'
import { formatDouble, parseDouble, parseInteger } from './go-number-format.js'
import { checkedDuration, checkedInt, checkedTimestamp, checkedUint } from './operators.js'
import { formatDuration, formatTimestamp, nanosPerSecond, parseTimestamp } from './time-format.js'

const identity = <T extends Value>(value: T): T => value
const conversionError = (from: string, to: string): ErrorValue =>
  new ErrorValue(`type conversion error from '${from}' to '${to}'`)
const trueStrings = new Set(['1', 't', 'T', 'true', 'TRUE', 'True'])
const falseStrings = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False'])

const truncateDouble = (value: number, make: (value: bigint) => Value, overflow: string): Value =>
  Number.isFinite(value) ? make(BigInt(Math.trunc(value))) : new ErrorValue(overflow)

function decodeUtf8(bytes: Uint8Array): Value {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return new ErrorValue('invalid UTF-8 in bytes, cannot convert to string')
  }
}

export const conversionsLibrary: FunctionLibrary = {
  dyn: { '(A) -> dyn': identity },
  type: { '(A) -> type(A)': (value: Value) => new TypeValue(typeOf(value)) },
  bool: {
    '(bool) -> bool': identity,
    '(string) -> bool': (value: string) =>
      trueStrings.has(value) ? true : falseStrings.has(value) ? false : conversionError('string', 'bool')
  },
  bytes: {
    '(bytes) -> bytes': identity,
    '(string) -> bytes': (value: string) => new TextEncoder().encode(value)
  },
  double: {
    '(double) -> double': identity,
    '(int) -> double': (value: bigint) => Number(value),
    '(uint) -> double': ({ value }: Uint) => Number(value),
    '(string) -> double': (value: string) => parseDouble(value) ?? conversionError('string', 'double')
  },
  int: {
    '(int) -> int': identity,
    '(uint) -> int': ({ value }: Uint) => checkedInt(value),
    '(double) -> int': (value: number) => truncateDouble(value, checkedInt, 'integer overflow'),
    '(string) -> int': (value: string) => {
      const parsed = parseInteger(value)
      return parsed === undefined || checkedInt(parsed) instanceof ErrorValue
        ? conversionError('string', 'int')
        : parsed
    },
    '(timestamp) -> int': ({ nanos }: Timestamp) =>
      (nanos - (((nanos % nanosPerSecond) + nanosPerSecond) % nanosPerSecond)) / nanosPerSecond,
    '(duration) -> int': ({ nanos }: Duration) => nanos
  },
  uint: {
    '(uint) -> uint': identity,
    '(int) -> uint': (value: bigint) => checkedUint(value),
    '(double) -> uint': (value: number) => truncateDouble(value, checkedUint, 'unsigned integer overflow'),
    '(string) -> uint': (value: string) => {
      const parsed = /^\d/.test(value) ? parseInteger(value) : undefined
      const converted = parsed === undefined ? undefined : checkedUint(parsed)
      return converted instanceof Uint ? converted : conversionError('string', 'uint')
    }
  },
  string: {
    '(string) -> string': identity,
    '(bool) -> string': (value: boolean) => String(value),
    '(int) -> string': (value: bigint) => String(value),
    '(uint) -> string': ({ value }: Uint) => String(value),
    '(double) -> string': (value: number) => formatDouble(value),
    '(bytes) -> string': decodeUtf8,
    '(timestamp) -> string': (value: Timestamp) => formatTimestamp(value),
    '(duration) -> string': (value: Duration) => formatDuration(value)
  },
  duration: {
    '(duration) -> duration': identity,
    '(string) -> duration': (value: string) => {
      const nanos = parseGoDuration(value)
      return nanos === undefined ? conversionError('string', 'google.protobuf.Duration') : checkedDuration(nanos)
    }
  },
  timestamp: {
    '(timestamp) -> timestamp': identity,
    '(int) -> timestamp': (seconds: bigint) => checkedTimestamp(seconds * nanosPerSecond),
    '(string) -> timestamp': (value: string) => {
      const parsed = parseTimestamp(value)
      return parsed === undefined
        ? conversionError('string', 'google.protobuf.Timestamp')
        : checkedTimestamp(parsed.nanos, parsed.offsetMinutes)
    }
  }
}
