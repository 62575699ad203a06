// The CEL type conversion functions. A value that cannot be converted causes an evaluation error, not a compilation error.

import { parseGoDuration } from '../../../runtime/std/index.js'
import { typeOf } from '../values/kind.js'
import { type Duration, Failure, type Timestamp, TypeValue, Uint, type Value } from '../values/value.js'
import { formatDouble, parseDouble, parseInteger } from './numbers.js'
import { duration, int, timestamp, uint } from './operators.js'
import type { Library } from './signature.js'
import { formatDuration, formatTimestamp, nanosPerSecond, parseTimestamp } from './time-text.js'

const same = <T extends Value>(value: T): T => value
const fault = (from: string, to: string): Failure => new Failure(`type conversion error from '${from}' to '${to}'`)
const truths = new Set(['1', 't', 'T', 'true', 'TRUE', 'True'])
const untruths = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False'])

const whole = (value: number, make: (value: bigint) => Value, overflow: string): Value =>
  Number.isFinite(value) ? make(BigInt(Math.trunc(value))) : new Failure(overflow)

function text(bytes: Uint8Array): Value {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return new Failure('invalid UTF-8 in bytes, cannot convert to string')
  }
}

export const conversions: Library = {
  dyn: { '(A) -> dyn': same },
  type: { '(A) -> type(A)': (value: Value) => new TypeValue(typeOf(value)) },
  bool: {
    '(bool) -> bool': same,
    '(string) -> bool': (value: string) => (truths.has(value) ? true : untruths.has(value) ? false : fault('string', 'bool'))
  },
  bytes: {
    '(bytes) -> bytes': same,
    '(string) -> bytes': (value: string) => new TextEncoder().encode(value)
  },
  double: {
    '(double) -> double': same,
    '(int) -> double': (value: bigint) => Number(value),
    '(uint) -> double': ({ value }: Uint) => Number(value),
    '(string) -> double': (value: string) => parseDouble(value) ?? fault('string', 'double')
  },
  int: {
    '(int) -> int': same,
    '(uint) -> int': ({ value }: Uint) => int(value),
    '(double) -> int': (value: number) => whole(value, int, 'integer overflow'),
    '(string) -> int': (value: string) => {
      const parsed = parseInteger(value)
      return parsed === undefined || int(parsed) instanceof Failure ? fault('string', 'int') : parsed
    },
    '(timestamp) -> int': ({ nanos }: Timestamp) =>
      (nanos - (((nanos % nanosPerSecond) + nanosPerSecond) % nanosPerSecond)) / nanosPerSecond,
    '(duration) -> int': ({ nanos }: Duration) => nanos
  },
  uint: {
    '(uint) -> uint': same,
    '(int) -> uint': (value: bigint) => uint(value),
    '(double) -> uint': (value: number) => whole(value, uint, 'unsigned integer overflow'),
    '(string) -> uint': (value: string) => {
      const parsed = /^\d/.test(value) ? parseInteger(value) : undefined
      const made = parsed === undefined ? undefined : uint(parsed)
      return made instanceof Uint ? made : fault('string', 'uint')
    }
  },
  string: {
    '(string) -> string': same,
    '(bool) -> string': (value: boolean) => String(value),
    '(int) -> string': (value: bigint) => String(value),
    '(uint) -> string': ({ value }: Uint) => String(value),
    '(double) -> string': (value: number) => formatDouble(value),
    '(bytes) -> string': text,
    '(timestamp) -> string': (value: Timestamp) => formatTimestamp(value),
    '(duration) -> string': (value: Duration) => formatDuration(value)
  },
  duration: {
    '(duration) -> duration': same,
    '(string) -> duration': (value: string) => {
      const nanos = parseGoDuration(value)
      return nanos === undefined ? fault('string', 'google.protobuf.Duration') : duration(nanos)
    }
  },
  timestamp: {
    '(timestamp) -> timestamp': same,
    '(int) -> timestamp': (seconds: bigint) => timestamp(seconds * nanosPerSecond),
    '(string) -> timestamp': (value: string) => {
      const parsed = parseTimestamp(value)
      return parsed === undefined ? fault('string', 'google.protobuf.Timestamp') : timestamp(parsed.nanos, parsed.offsetMinutes)
    }
  }
}
