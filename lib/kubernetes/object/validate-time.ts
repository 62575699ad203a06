// Validates and canonicalizes timestamps like upstream's metav1.Time (whole seconds) and metav1.MicroTime
// (microseconds). Both use RFC 3339 and are written in UTC.
//
// The error messages are those of Go's time.Parse, which name the layout and the text that did not match it.

import type { CanonicalResult } from './result-of-normalizing-string.js'

export type TimePrecision = 'seconds' | 'micros'

const layouts: Readonly<Record<TimePrecision, string>> = {
  seconds: '2006-01-02T15:04:05Z07:00',
  micros: '2006-01-02T15:04:05.000000Z07:00'
}
const canonicalPatterns: Readonly<Record<TimePrecision, RegExp>> = {
  seconds: /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/,
  micros: /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/
}

/** A fast check that accepts almost all canonical timestamps and no others. */
export function isCanonicalTime(text: string, precision: TimePrecision): boolean {
  if (!canonicalPatterns[precision].test(text)) return false
  return rangeError(parseDigits(text, 0, 4), fieldsOf(text)) === undefined
}

export function canonicalTime(text: string, precision: TimePrecision): CanonicalResult {
  const layout = layouts[precision]
  let rest = text
  for (const [element, pattern] of elements[precision]) {
    const match = pattern.exec(rest)
    if (!match)
      return { error: `parsing time ${quote(text)} as "${layout}": cannot parse ${quote(rest)} as "${element}"` }
    rest = rest.slice(match[0].length)
  }
  if (rest !== '') return { error: `parsing time ${quote(text)}: extra text: ${quote(rest)}` }
  const year = parseDigits(text, 0, 4)
  const range = rangeError(year, fieldsOf(text))
  if (range !== undefined) return { error: `parsing time ${quote(text)}: ${range} out of range` }
  return { text: inUtc(text, year, precision) }
}

type Element = readonly [element: string, pattern: RegExp]

const date: readonly Element[] = [
  ['2006', /^\d{4}/],
  ['-', /^-/],
  ['01', /^\d\d/],
  ['-', /^-/],
  ['02', /^\d\d/],
  ['T', /^T/],
  ['15', /^\d\d/],
  [':', /^:/],
  ['04', /^\d\d/],
  [':', /^:/]
]
const zone: Element = ['Z07:00', /^(?:Z|[-+]\d\d:\d\d)/]
// Go accepts a fraction after the seconds even if the layout has none.
const elements: Readonly<Record<TimePrecision, readonly Element[]>> = {
  seconds: [...date, ['05', /^\d\d(?:[.,]\d+)?/], zone],
  micros: [...date, ['05', /^\d\d/], ['.000000', /^\.\d{6}/], zone]
}

interface TimeFields {
  readonly month: number
  readonly day: number
  readonly hour: number
  readonly minute: number
  readonly second: number
}

function parseDigits(text: string, start: number, end: number): number {
  let value = 0
  for (let at = start; at < end; at++) value = value * 10 + text.charCodeAt(at) - 0x30
  return value
}

const fieldsOf = (text: string): TimeFields => ({
  month: parseDigits(text, 5, 7),
  day: parseDigits(text, 8, 10),
  hour: parseDigits(text, 11, 13),
  minute: parseDigits(text, 14, 16),
  second: parseDigits(text, 17, 19)
})

function rangeError(year: number, { month, day, hour, minute, second }: TimeFields): string | undefined {
  if (month < 1 || month > 12) return 'month'
  if (hour > 23) return 'hour'
  if (minute > 59) return 'minute'
  if (second > 59) return 'second'
  return day < 1 || day > daysIn(year, month) ? 'day' : undefined
}

const isLeap = (year: number): boolean => year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0)

const daysIn = (year: number, month: number): number =>
  month === 2 ? (isLeap(year) ? 29 : 28) : [4, 6, 9, 11].includes(month) ? 30 : 31

function inUtc(text: string, year: number, precision: TimePrecision): string {
  const suffix = precision === 'micros' ? `${text.slice(19, 26)}Z` : 'Z'
  const offset = /([-+])(\d\d):(\d\d)$/.exec(text)
  if (!offset) return text.slice(0, 19) + suffix
  const { month, day, hour, minute, second } = fieldsOf(text)
  const shiftMinutes = (Number(offset[2]) * 60 + Number(offset[3])) * (offset[1] === '-' ? 1 : -1)
  // Applying the offset can cross into another day, or several days for an extreme offset. That can also change the
  // month and year.
  let minutes = hour * 60 + minute + shiftMinutes
  let at = { year, month, day }
  for (; minutes < 0; minutes += 1440) at = dayBefore(at)
  for (; minutes >= 1440; minutes -= 1440) at = dayAfter(at)
  const clock = `${pad(Math.floor(minutes / 60), 2)}:${pad(minutes % 60, 2)}:${pad(second, 2)}`
  return `${pad(at.year, 4)}-${pad(at.month, 2)}-${pad(at.day, 2)}T${clock}${suffix}`
}

interface Day {
  readonly year: number
  readonly month: number
  readonly day: number
}

function dayBefore({ year, month, day }: Day): Day {
  if (day > 1) return { year, month, day: day - 1 }
  if (month > 1) return { year, month: month - 1, day: daysIn(year, month - 1) }
  return { year: year - 1, month: 12, day: 31 }
}

function dayAfter({ year, month, day }: Day): Day {
  if (day < daysIn(year, month)) return { year, month, day: day + 1 }
  return month < 12 ? { year, month: month + 1, day: 1 } : { year: year + 1, month: 1, day: 1 }
}

const pad = (value: number, digits: number): string => String(value).padStart(digits, '0')

const quote = (text: string): string => JSON.stringify(text)
