// The CEL functions that extract fields from timestamps and durations. A timestamp is read in UTC unless a time zone is passed.

import { formatTime, parseTime, zoneNameFault, zoneOffsetMinutes } from '../../object/index.js'
import { type Duration, Failure, type Timestamp, type Value } from '../values/value.js'
import type { Library } from './signature.js'
import { split } from './time-text.js'

const dayMs = 86_400_000

interface Moment {
  /** Milliseconds since the epoch, shifted by the offset of the time zone. */
  readonly ms: number
  /** The same local time as text, such as `2025-01-31T12:00:00Z`. */
  readonly text: string
  readonly nanos: bigint
}

const part = (from: number, to: number) => (moment: Moment) => Number(moment.text.slice(from, to))
const startOfYear = ({ text }: Moment): number => parseTime(`${text.slice(0, 4)}-01-01T00:00:00Z`) as number

const parts: Readonly<Record<string, (moment: Moment) => number>> = {
  getFullYear: part(0, 4),
  getMonth: moment => part(5, 7)(moment) - 1,
  getDayOfYear: moment => Math.floor((moment.ms - startOfYear(moment)) / dayMs),
  getDayOfMonth: moment => part(8, 10)(moment) - 1,
  getDate: part(8, 10),
  getDayOfWeek: ({ ms }) => (((Math.floor(ms / dayMs) + 4) % 7) + 7) % 7,
  getHours: part(11, 13),
  getMinutes: part(14, 16),
  getSeconds: part(17, 19),
  getMilliseconds: ({ nanos }) => Number(nanos / 1_000_000n)
}

const units: Readonly<Record<string, bigint>> = {
  getHours: 3_600_000_000_000n,
  getMinutes: 60_000_000_000n,
  getSeconds: 1_000_000_000n,
  getMilliseconds: 1_000_000n
}

export const times: Library = Object.fromEntries(
  Object.entries(parts).map(([name, read]) => {
    const at = ({ nanos }: Timestamp, offsetMinutes: number): Value => {
      const { ms, rest } = split(nanos)
      const there = ms + offsetMinutes * 60_000
      return BigInt(read({ ms: there, text: formatTime(there), nanos: rest }))
    }
    const unit = units[name]
    return [
      name,
      {
        'timestamp.() -> int': (value: Timestamp) => at(value, 0),
        'timestamp.(string) -> int': (value: Timestamp, zone: string) => {
          const offset = offsetMinutes(zone, split(value.nanos).ms)
          return typeof offset === 'number' ? at(value, offset) : offset
        },
        ...(unit === undefined ? {} : { 'duration.() -> int': ({ nanos }: Duration) => nanos / unit })
      }
    ]
  })
)

/** Returns the UTC offset of `zone` at the time `ms`. The zone is either a fixed offset such as `+02:00` or a time zone name. */
function offsetMinutes(zone: string, ms: number): number | Failure {
  const colon = zone.indexOf(':')
  if (colon < 0) {
    const fault = zoneNameFault(zone)
    return (fault === undefined ? zoneOffsetMinutes(zone, ms) : undefined) ?? new Failure(fault ?? `unknown time zone ${zone}`)
  }
  // cel-go 0.26 reads two integers and checks the range of neither. Six digits keep the result a valid date here.
  const [hours, minutes] = [zone.slice(0, colon), zone.slice(colon + 1)]
  const invalid = [hours, minutes].find(part => !/^[+-]?\d{1,6}$/.test(part))
  if (invalid !== undefined) return new Failure(`strconv.Atoi: parsing ${JSON.stringify(invalid)}: invalid syntax`)
  return Number(hours) * 60 + Number(minutes) * (zone.startsWith('-') ? -1 : 1)
}
