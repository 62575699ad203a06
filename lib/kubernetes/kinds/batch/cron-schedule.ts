// Parses a CronJob's schedule, which has five fields (`*/5 8-17 * * mon-fri`) or is a descriptor (`@hourly`). The error
// messages are those of the library that upstream uses (github.com/robfig/cron).

import { goDurationMs } from '../../../runtime/std/index.js'
import { checkZoneName } from '../../object/index.js'

/**
 * A time matches if each of its components is in the corresponding set. If both the day of the month and the weekday
 * are restricted, it is enough that one of them matches.
 */
export interface CronSchedule {
  readonly minutes: ReadonlySet<number>
  readonly hours: ReadonlySet<number>
  readonly days: ReadonlySet<number>
  readonly months: ReadonlySet<number>
  readonly weekdays: ReadonlySet<number> // Sunday is 0.
  readonly isEitherDay: boolean
  /** The time zone from a `TZ=` prefix in the schedule, a syntax that predates the `timeZone` field. */
  readonly zone?: string
}

interface Field {
  readonly low: number
  readonly high: number
  readonly names?: readonly string[] // The first name has the value `low`.
}

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']
const days = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat']

const fields: readonly Field[] = [
  { low: 0, high: 59 },
  { low: 0, high: 23 },
  { low: 1, high: 31 },
  { low: 1, high: 12, names: months },
  { low: 0, high: 6, names: days }
]

const descriptors: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *'
}
const everyPrefix = '@every '
const zonePrefix = /^(?:CRON_)?TZ=(\S*)/

/** Returns an error message, or undefined if the schedule is valid. */
export function validateSchedule(text: string): string | undefined {
  const zone = zonePrefix.exec(text)?.[1] ?? ''
  const zoneError = checkZoneName(zone)
  if (zoneError !== undefined) return `provided bad location ${zone}: ${zoneError}`
  const schedule = parseSchedule(text)
  return typeof schedule === 'string' ? schedule : undefined
}

/** Returns the parsed schedule, the interval of a schedule such as `@every 5m`, or an error message. */
export function parseSchedule(text: string): CronSchedule | { readonly everyMs: number } | string {
  const zone = zonePrefix.exec(text)?.[1]
  const expression = zone === undefined ? text : text.slice(text.indexOf(' ')).trim()
  if (expression.startsWith(everyPrefix)) return parseEvery(expression)
  const schedule = Object.hasOwn(descriptors, expression) ? (descriptors[expression] as string) : expression
  if (schedule.startsWith('@')) return `unrecognized descriptor: ${schedule}`
  const fieldTexts = schedule.split(/\s+/).filter(part => part !== '')
  if (fieldTexts.length !== fields.length)
    return `expected exactly ${fields.length} fields, found ${fieldTexts.length}: [${fieldTexts.join(' ')}]`
  const sets: Set<number>[] = []
  const isWildcard: boolean[] = []
  for (const [index, field] of fields.entries()) {
    const set = new Set<number>()
    for (const range of (fieldTexts[index] as string).split(',')) {
      const found = range === '' ? [] : parseRange(range, field)
      if (typeof found === 'string') return found
      for (const value of found) set.add(value)
    }
    sets.push(set)
    isWildcard.push((fieldTexts[index] as string).split(',').some(range => /^[*?]([/]1)?$/.test(range)))
  }
  const [minutes, hours, days, months, weekdays] = sets as [
    Set<number>,
    Set<number>,
    Set<number>,
    Set<number>,
    Set<number>
  ]
  const isEitherDay = isWildcard[2] === false && isWildcard[4] === false
  return { minutes, hours, days, months, weekdays, isEitherDay, ...(zone === undefined ? {} : { zone }) }
}

function parseEvery(schedule: string): { readonly everyMs: number } | string {
  const time = schedule.slice(everyPrefix.length)
  const ms = goDurationMs(time)
  if (ms === undefined) return `failed to parse duration ${schedule}: time: invalid duration ${JSON.stringify(time)}`
  return { everyMs: Math.max(1000, Math.floor(ms / 1000) * 1000) }
}

/** Parses `5`, `1-5`, `*` or `mon-fri`, each with an optional step such as `/2`. */
function parseRange(range: string, field: Field): readonly number[] | string {
  const [span = '', stepText, ...more] = range.split('/')
  const limits = span.split('-')
  let [start, end] = [field.low, field.high]
  if (limits[0] !== '*' && limits[0] !== '?') {
    const numbers = limits.slice(0, 2).map(limit => numberOf(limit, field))
    const error = numbers.find(found => typeof found === 'string')
    if (error !== undefined) return error
    if (limits.length > 2) return `too many hyphens: ${range}`
    ;[start, end = start] = numbers as [number, number?]
  }
  if (more.length > 0) return `too many slashes: ${range}`
  const step = stepText === undefined ? 1 : numberOf(stepText, noNames)
  if (typeof step === 'string') return step
  if (stepText !== undefined && limits.length === 1) end = field.high
  if (start < field.low) return `beginning of range (${start}) below minimum (${field.low}): ${range}`
  if (end > field.high) return `end of range (${end}) above maximum (${field.high}): ${range}`
  if (start > end) return `beginning of range (${start}) beyond end of range (${end}): ${range}`
  if (step === 0) return `step of range should be a positive number: ${range}`
  const first = start
  return Array.from({ length: Math.floor((end - first) / step) + 1 }, (_, index) => first + index * step)
}

const noNames: Field = { low: 0, high: 0 }

/** Returns the number, or an error message. */
function numberOf(text: string, { low, names = [] }: Field): number | string {
  const nameIndex = names.indexOf(text.toLowerCase())
  if (nameIndex >= 0) return low + nameIndex
  if (/^[+-]?\d{1,15}$/.test(text)) {
    const number = Number(text)
    return number < 0 ? `negative number (${number}) not allowed: ${text}` : number
  }
  return `failed to parse int from ${text}: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`
}
