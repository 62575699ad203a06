// The CEL functions that extract fields from timestamps and durations. A timestamp is read in UTC unless a time zone is
// passed.

import { checkZoneName, formatTime, parseTime, zoneOffsetMinutes } from '../../object/index.js'
import { type Duration, ErrorValue, type Timestamp, type Value } from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'
import { splitNanos } from './time-format.js'

const dayMs = 86_400_000

interface LocalTime {
  /** Milliseconds since the epoch, shifted by the offset of the time zone. */
  readonly ms: number
  /** The same local time as text, such as `2025-01-31T12:00:00Z`. */
  readonly text: string
  readonly nanos: bigint
}

const digitsAt = (from: number, to: number) => (time: LocalTime) => Number(time.text.slice(from, to))
const startOfYear = ({ text }: LocalTime): number => parseTime(`${text.slice(0, 4)}-01-01T00:00:00Z`) as number

const accessors: Readonly<Record<string, (time: LocalTime) => number>> = {
  getFullYear: digitsAt(0, 4),
  getMonth: time => digitsAt(5, 7)(time) - 1,
  getDayOfYear: time => Math.floor((time.ms - startOfYear(time)) / dayMs),
  getDayOfMonth: time => digitsAt(8, 10)(time) - 1,
  getDate: digitsAt(8, 10),
  getDayOfWeek: ({ ms }) => (((Math.floor(ms / dayMs) + 4) % 7) + 7) % 7,
  getHours: digitsAt(11, 13),
  getMinutes: digitsAt(14, 16),
  getSeconds: digitsAt(17, 19),
  getMilliseconds: ({ nanos }) => Number(nanos / 1_000_000n)
}

const nanosPerUnit: Readonly<Record<string, bigint>> = {
  getHours: 3_600_000_000_000n,
  getMinutes: 60_000_000_000n,
  getSeconds: 1_000_000_000n,
  getMilliseconds: 1_000_000n
}

export const timeLibrary: FunctionLibrary = Object.fromEntries(
  Object.entries(accessors).map(([name, read]) => {
    const readAtOffset = ({ nanos }: Timestamp, offsetMinutes: number): Value => {
      const { ms, rest } = splitNanos(nanos)
      const localMs = ms + offsetMinutes * 60_000
      return BigInt(read({ ms: localMs, text: formatTime(localMs), nanos: rest }))
    }
    const unit = nanosPerUnit[name]
    return [
      name,
      {
        'timestamp.() -> int': (value: Timestamp) => readAtOffset(value, 0),
        'timestamp.(string) -> int': (value: Timestamp, zone: string) => {
          const offset = offsetMinutes(zone, splitNanos(value.nanos).ms)
          return typeof offset === 'number' ? readAtOffset(value, offset) : offset
        },
        ...(unit === undefined ? {} : { 'duration.() -> int': ({ nanos }: Duration) => nanos / unit })
      }
    ]
  })
)

/**
 * Returns the UTC offset of `zone` at the time `ms`. The zone is either a fixed offset such as `+02:00` or a time zone
 * name.
 */
function offsetMinutes(zone: string, ms: number): number | ErrorValue {
  const colon = zone.indexOf(':')
  if (colon < 0) {
    const error = checkZoneName(zone)
    return (
      (error === undefined ? zoneOffsetMinutes(zone, ms) : undefined) ??
      new ErrorValue(error ?? `unknown time zone ${zone}`)
    )
  }
  // cel-go 0.26 reads two integers and checks the range of neither. Six digits keep the result a valid date here.
  const [hours, minutes] = [zone.slice(0, colon), zone.slice(colon + 1)]
  const invalid = [hours, minutes].find(digits => !/^[+-]?\d{1,6}$/.test(digits))
  if (invalid !== undefined) return new ErrorValue(`strconv.Atoi: parsing ${JSON.stringify(invalid)}: invalid syntax`)
  return Number(hours) * 60 + Number(minutes) * (zone.startsWith('-') ? -1 : 1)
}
