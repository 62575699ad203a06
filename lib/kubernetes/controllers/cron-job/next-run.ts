// Computes the next run of a cron schedule in its time zone. The code is pure and behaves like github.com/robfig/cron,
// which upstream uses.
//
// A run is skipped if a daylight saving change skips its time. If an hour occurs twice, its runs happen both times.

import type { CronSchedule } from '../../kinds/index.js'
import { formatTime, zoneOffsetMinutes } from '../../object/index.js'

const minuteMs = 60_000
const hourMs = 3_600_000
const dayMs = 86_400_000
const searchYearsMax = 5 // Bounds the search for schedules that never match, such as February 31.

/**
 * Returns the first run after `afterMs` in Unix milliseconds, or undefined if there is none. `zone` must be a valid
 * time zone.
 */
export function nextRunMs(
  schedule: CronSchedule | { readonly everyMs: number },
  zone: string,
  afterMs: number
): number | undefined {
  if ('everyMs' in schedule) return Math.floor(afterMs / 1000) * 1000 + schedule.everyMs
  let ms = (Math.floor(afterMs / minuteMs) + 1) * minuteMs
  for (const endMs = ms + searchYearsMax * 366 * dayMs; ms < endMs;) {
    const localMs = ms + (zoneOffsetMinutes(zone, ms) ?? 0) * minuteMs
    if (!matchesDay(schedule, localMs)) ms = nextMidnightMs(ms, localMs, zone)
    else if (!schedule.hours.has(Math.floor(localMs / hourMs) % 24)) ms += hourMs - (localMs % hourMs)
    else if (!schedule.minutes.has(Math.floor(localMs / minuteMs) % 60)) ms += minuteMs
    else return ms
  }
  return undefined
}

function matchesDay({ days, months, weekdays, isEitherDay }: CronSchedule, localMs: number): boolean {
  const [, month, day] = formatTime(localMs).slice(0, 10).split('-').map(Number) as [number, number, number]
  if (!months.has(month)) return false
  const matchesWeekday = weekdays.has((Math.floor(localMs / dayMs) + 4) % 7) // The first day of 1970 was a Thursday.
  return isEitherDay ? days.has(day) || matchesWeekday : days.has(day) && matchesWeekday
}

/**
 * Returns the next local midnight. The day may be longer or shorter than 24 hours because of a daylight saving change.
 */
function nextMidnightMs(ms: number, localMs: number, zone: string): number {
  const nextMs = ms + dayMs - (localMs % dayMs)
  const timeOfDayMs = (nextMs + (zoneOffsetMinutes(zone, nextMs) ?? 0) * minuteMs) % dayMs
  return timeOfDayMs > dayMs / 2 ? nextMs + dayMs - timeOfDayMs : nextMs - Math.min(timeOfDayMs, nextMs - ms - minuteMs)
}
