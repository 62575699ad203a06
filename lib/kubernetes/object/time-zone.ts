// Validates time zone names as Go's time.LoadLocation does on Linux, and computes a zone's offset from UTC.

import { getOwn } from '../../runtime/std/index.js'
import { zoneNamesByDirectory } from './time-zone-names.js'

/** The tzdata package of Debian 12 repeats the database in these directories. */
const copyPrefix = /^(?:posix|right)\//

/** Returns the error of time.LoadLocation, or undefined if it accepts the name. */
export function checkZoneName(zone: string): string | undefined {
  if (zone === '' || zone === 'Local' || zone === 'posixrules') return undefined
  if (zone.includes('..') || /^[/\\]/.test(zone)) return 'time: invalid location name'
  let directory = ''
  const parts = zone.replace(copyPrefix, '').split('/')
  for (const [at, part] of parts.entries()) {
    const isZone = getOwn(zoneNamesByDirectory, directory)?.split(/\s+/).includes(part)
    if (isZone) return at === parts.length - 1 ? undefined : 'not a directory'
    directory = at === 0 ? part : `${directory}/${part}`
    if (!Object.hasOwn(zoneNamesByDirectory, directory)) return `unknown time zone ${zone}`
  }
  return 'is a directory'
}

/** Maps valid names that Intl lacks to zones with the same current offsets. The cluster's local time is UTC. */
const substitutes = new Map([
  ['Local', 'UTC'],
  ['Factory', 'UTC'],
  ['posixrules', 'America/New_York']
])

const formats = new Map<string, Intl.DateTimeFormat>()
const formatsMax = 64

/**
 * Returns the offset at that moment, or undefined for an unknown zone. It also accepts names that only Intl knows:
 * earlier releases stored CronJobs with them, and those keep running. Check new input with `checkZoneName`.
 */
export function zoneOffsetMinutes(zone: string, ms: number): number | undefined {
  if (zone === '' || zone === 'UTC') return 0
  const format = formats.get(zone) ?? formatOf(zone)
  if (format === undefined) return undefined
  const name = format.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? ''
  const [, sign = '+', hours = '0', minutes = '0'] = /GMT([+-])(\d\d):(\d\d)/.exec(name) ?? []
  return (Number(hours) * 60 + Number(minutes)) * (sign === '-' ? -1 : 1)
}

function formatOf(zone: string): Intl.DateTimeFormat | undefined {
  const name = zone.replace(copyPrefix, '')
  try {
    const format = new Intl.DateTimeFormat('en-US', {
      timeZone: substitutes.get(name) ?? name,
      timeZoneName: 'longOffset'
    })
    if (formats.size >= formatsMax) formats.clear()
    formats.set(zone, format)
    return format
  } catch {
    return undefined
  }
}
