// Implements date(1) on the cluster's clock, with strftime(3) formats and the date inputs that scripts commonly use.

import { getOwn } from '../../../../runtime/std/index.js'
import { ProgramError, unsupported, withErrorContext } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import type { Program } from '../system/process.js'

const months = 'January February March April May June July August September October November December'.split(' ')
const days = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ')
const dayMs = 86_400_000
const compositeFormats: Readonly<Record<string, string>> = {
  ...{ F: '%Y-%m-%d', T: '%H:%M:%S', X: '%H:%M:%S', R: '%H:%M', D: '%m/%d/%y', x: '%m/%d/%y', r: '%I:%M:%S %p' },
  ...{ c: '%a %b %e %H:%M:%S %Y', h: '%b', n: '\n', t: '\t' }
}

function zoneAt(atMs: number, zone = ''): { readonly offsetMs: number; readonly name: string } {
  if (/^(Etc\/)?(UTC0?)?$/.test(zone)) return { offsetMs: 0, name: 'UTC' }
  try {
    const [offset = '', name = ''] = (['longOffset', 'short'] as const).map(
      timeZoneName =>
        new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName }).formatToParts(atMs).at(-1)?.value
    )
    return { offsetMs: parseOffsetMs(offset.replace('GMT', '')), name }
  } catch {
    throw unsupported(`the time zone ${zone}`)
  }
}

function parseOffsetMs(text: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([-+])(\d\d):?(\d\d)?$/.exec(text) ?? []
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
}

export function formatTime(format: string, atMs: number, zone?: string): string {
  const { offsetMs, name } = zoneAt(atMs, zone)
  const time = new Date(atMs + offsetMs)
  const [year, hours, weekday] = [time.getUTCFullYear(), time.getUTCHours(), time.getUTCDay()]
  const dayOfYear = (date: Date): number => Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0, 1)) / dayMs)
  const thursday = new Date(time.getTime() + (4 - (weekday || 7)) * dayMs)
  const offset = `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`
  const numbers: Readonly<Record<string, readonly [value: number, width: number, fill?: string]>> = {
    ...{
      Y: [year, 4],
      y: [year % 100, 2],
      C: [Math.floor(year / 100), 2],
      m: [time.getUTCMonth() + 1, 2],
      d: [time.getUTCDate(), 2]
    },
    ...{
      e: [time.getUTCDate(), 2, ' '],
      H: [hours, 2],
      k: [hours, 2, ' '],
      I: [hours % 12 || 12, 2],
      l: [hours % 12 || 12, 2, ' ']
    },
    ...{
      M: [time.getUTCMinutes(), 2],
      S: [time.getUTCSeconds(), 2],
      s: [Math.floor(atMs / 1000), 1],
      j: [dayOfYear(time) + 1, 3]
    },
    ...{
      u: [weekday || 7, 1],
      w: [weekday, 1],
      V: [Math.floor(dayOfYear(thursday) / 7) + 1, 2],
      G: [thursday.getUTCFullYear(), 4]
    }
  }
  const [month = '', day = ''] = [months[time.getUTCMonth()], days[weekday]]
  const texts: Readonly<Record<string, string>> = {
    ...{ B: month, b: month.slice(0, 3), A: day, a: day.slice(0, 3), p: hours < 12 ? 'AM' : 'PM' },
    ...{ Z: name, z: offset.replace(':', ''), ':z': offset, '%': '%' }
  }
  return format.replace(/%([-_0]?)(\d?)(:?.)/gs, (all, flag: string, digits: string, letter: string) => {
    if (letter === 'N')
      return `${String(time.getUTCMilliseconds()).padStart(3, '0')}000000`.slice(0, Number(digits || 9))
    const [value, width = 0, fill = '0'] = numbers[letter] ?? []
    if (value !== undefined)
      return String(value).padStart(flag === '-' ? 0 : Number(digits || width), flag === '_' ? ' ' : flag || fill)
    const text = texts[letter] ?? (compositeFormats[letter] && formatTime(compositeFormats[letter], atMs, zone))
    if (text === undefined) throw unsupported(`the conversion ${all}`)
    return text
  })
}

const unitsMs: Readonly<Record<string, number>> = {
  sec: 1000,
  second: 1000,
  min: 60_000,
  minute: 60_000,
  hour: 3_600_000,
  day: dayMs,
  week: 7 * dayMs
}
const isoPattern =
  /^(\d{4})[-/]?(\d\d)[-/]?(\d\d)(?:[t ](\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))?(?: ?(z|utc|gmt|[-+]\d\d:?\d\d|[-+]\d\d$))?)?(?: utc)?(?=$|[ +-])/
const textualDatePattern =
  /^(?:[a-z]{3},? )?(?:[a-z]{3} +\d\d?|\d\d? [a-z]{3} \d{4}) \d\d:\d\d:\d\d(?: \d{4})? (?:gmt|utc|[-+]\d{4})(?: \d{4})?/
const relativePattern =
  /^ *(?:(now|today|yesterday|tomorrow)|(next|last|[-+]? *\d+)? *(second|sec|minute|min|hour|day|week|month|year)s?( +ago)?)/

/**
 * Parses `@seconds`, ISO 8601 and the date formats of HTTP and openssl, as well as relative offsets such as
 * `2 days ago`.
 */
export function parseTime(input: string, nowMs: number, zone?: string): number {
  let rest = input.trim().toLowerCase()
  if (/^@-?\d+(\.\d+)?$/.test(rest)) return Number(rest.slice(1)) * 1000
  const time = new Date(nowMs)
  const [iso, year, month, day, hours = 0, minutes = 0, seconds = 0, offset] = isoPattern.exec(rest) ?? []
  const [textualDate] = textualDatePattern.exec(rest) ?? []
  if (iso !== undefined) {
    const localMs = Date.UTC(
      Number(year),
      Number(month) - 1,
      Number(day),
      Number(hours),
      Number(minutes),
      0,
      Number(seconds) * 1000
    )
    const isValid = new Date(localMs).getUTCDate() === Number(day) && Number(month) <= 12
    time.setTime(
      isValid ? localMs - (offset === undefined ? zoneAt(localMs, zone).offsetMs : parseOffsetMs(offset)) : Number.NaN
    )
  } else if (textualDate !== undefined) time.setTime(Date.parse(textualDate))
  rest = rest.slice((iso ?? textualDate ?? '').length)
  for (let step = relativePattern.exec(rest); step !== null; step = relativePattern.exec(rest)) {
    const [all, word, count = '1', unit = 'day', ago] = step
    const keywordCount = getOwn({ now: 0, today: 0, yesterday: -1, tomorrow: 1, next: 1, last: -1 }, word ?? count)
    const steps = (keywordCount ?? Number(count.replaceAll(' ', ''))) * (ago === undefined ? 1 : -1)
    if (unit === 'month' || unit === 'year') time.setUTCMonth(time.getUTCMonth() + steps * (unit === 'year' ? 12 : 1))
    else time.setTime(time.getTime() + steps * (unitsMs[unit] ?? 0))
    rest = rest.slice(all.length)
  }
  if (rest !== '' || input.trim() === '' || Number.isNaN(time.getTime()))
    throw new ProgramError(`invalid date '${input}', or a form that kabuki's simulated shell does not know`)
  return time.getTime()
}

const isoFormats: Readonly<Record<string, string>> = {
  d: '%F',
  h: '%FT%H%:z',
  m: '%FT%R%:z',
  s: '%FT%T%:z',
  n: '%FT%T,%N%:z'
}

export const date: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'u|utc|universal d|date= r|reference= R|rfc-email|rfc-2822 I|iso-8601? rfc-3339= s|set='
  )
  const [operand] = options.expectOperands(0, 1) as readonly string[]
  if (options.has('s') || operand?.startsWith('+') === false)
    throw new ProgramError('cannot set date: Operation not permitted')
  const zone = options.has('u') ? undefined : process.env.get('TZ')
  const [dateText, file, precision] = [
    options.value('d'),
    options.value('r'),
    options.value('I') ?? options.value('rfc-3339')
  ]
  const nowMs =
    file === undefined
      ? process.host.clusterMs()
      : (await withErrorContext(file, process.fs.stat(process.path(file)))).mtime.getTime()
  const iso = precision === undefined ? undefined : isoFormats[precision.charAt(0) || 'd']
  if (precision !== undefined && iso === undefined) throw new ProgramError(`invalid argument '${precision}'`)
  const standard = options.has('rfc-3339') ? iso?.replace('FT', 'F ').replace(',', '.') : iso
  const format = operand?.slice(1) ?? standard ?? (options.has('R') ? '%a, %d %b %Y %T %z' : '%a %b %e %T %Z %Y')
  await process.print(
    `${formatTime(format, dateText === undefined ? nowMs : parseTime(dateText, nowMs, zone), zone)}\n`
  )
}
