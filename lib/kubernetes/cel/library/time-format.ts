// Parses and formats durations and timestamps as Go does, with nanosecond precision.

import { formatTime, parseTime } from '../../object/index.js'
import { type Duration, Timestamp } from '../values/value.js'
import { formatDecimal } from './go-number-format.js'

export const nanosPerSecond = 1_000_000_000n
const nanosPerMs = 1_000_000n

/** Formats a duration in seconds, such as `3723.004s`. */
export const formatDuration = ({ nanos }: Duration): string => `${formatDecimal(Number(nanos) / 1e9)}s`

const timePattern = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:[.,](\d{1,9})\d*)?(Z|[+-]\d{2}:\d{2})$/

export function parseTimestamp(text: string): Timestamp | undefined {
  const [, seconds, fraction = '', zone = ''] = timePattern.exec(text) ?? []
  const ms = seconds === undefined ? undefined : parseTime(`${seconds}${zone}`)
  if (ms === undefined) return undefined
  return new Timestamp(BigInt(ms) * nanosPerMs + BigInt(fraction.padEnd(9, '0')), offsetOf(zone))
}

function offsetOf(zone: string): number {
  if (zone === 'Z') return 0
  const minutes = Number(zone.slice(1, 3)) * 60 + Number(zone.slice(4))
  return zone.startsWith('-') ? -minutes : minutes
}

/** Formats a timestamp with the UTC offset that it was parsed with. */
export function formatTimestamp({ nanos, offsetMinutes }: Timestamp): string {
  const { ms, rest } = splitNanos(nanos)
  const fraction = String(rest).padStart(9, '0').replace(/0+$/, '')
  const twoDigits = (part: number): string => String(part).padStart(2, '0')
  const absoluteOffset = Math.abs(offsetMinutes)
  const zone =
    offsetMinutes === 0
      ? 'Z'
      : `${offsetMinutes < 0 ? '-' : '+'}${twoDigits(Math.trunc(absoluteOffset / 60))}:${twoDigits(absoluteOffset % 60)}`
  return `${formatTime(ms + offsetMinutes * 60_000).slice(0, -1)}${fraction === '' ? '' : `.${fraction}`}${zone}`
}

/** Splits a time into whole seconds, expressed in milliseconds, and the remaining nanoseconds. */
export function splitNanos(nanos: bigint): { readonly ms: number; readonly rest: bigint } {
  const rest = ((nanos % nanosPerSecond) + nanosPerSecond) % nanosPerSecond
  return { ms: Number((nanos - rest) / nanosPerMs), rest }
}
