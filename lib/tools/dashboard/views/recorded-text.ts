// Adapts to the page the sentences that components have written for a terminal.

import { parseTime } from '../../../kubernetes/object/index.js'

const dayMs = 86_400_000
/** The components give times in UTC, and add the date only if it is not today's. */
const timeOfDay = /(?<=\b(?:at|from|to|and|since|until) )(?:(\d{4}-\d\d-\d\d) )?(\d\d:\d\d:\d\d)\b/g

/** Passes each time in the text to `format`. A time without a date is taken as the one that is nearest to `nowMs`. */
export function replaceTimesOfDay(text: string, nowMs: number, format: (ms: number) => string): string {
  return text.replace(timeOfDay, (original, date: string | undefined, time: string) => {
    const ms = parseTime(`${date ?? '1970-01-01'}T${time}Z`)
    if (ms === undefined) return original
    return format(date === undefined ? ms + Math.round((nowMs - ms) / dayMs) * dayMs : ms)
  })
}

/** A page has its own button for a deletion. It may have no cluster that kubectl could reach, and it has no flags. */
export const withoutCommands = (text: string): string =>
  text
    .replace(/run `kubectl delete (\w+) ([^`]+)`/, 'delete the $1 $2 under Objects')
    .replace(/ \(or [^()]*--[^()]*\)/, '')
