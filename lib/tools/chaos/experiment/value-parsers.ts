// Parses the durations, percentages and bounds of an experiment. Errors are recorded on the fields, and parsing
// continues.

import type { ConfigReader } from '../../../kubernetes/object/index.js'
import { formatDuration, parseDuration } from '../../../runtime/std/index.js'
import { type Bounds, durationMsMax } from './experiment.js'

export type ValueReader = (fields: ConfigReader, name: string) => number | undefined

/** Reports a key that has no value, because a bound whose value was forgotten would otherwise always hold. */
function readRawValue(fields: ConfigReader, name: string): unknown {
  if (!fields.has(name) && fields.names.includes(name)) fields.fault(name, 'has no value')
  return fields.raw(name)
}

export function readDuration(fields: ConfigReader, name: string, msMin = 0, msMax = durationMsMax): number | undefined {
  const value = readRawValue(fields, name)
  if (value === undefined) return undefined
  const limitMs = Math.min(msMax, durationMsMax)
  const ms = typeof value === 'string' || value === 0 ? parseDuration(String(value)) : undefined
  if (ms === undefined) fields.fault(name, 'must be a duration with its unit, such as 500ms, 10s or 1m30s')
  else if (ms < msMin || ms > limitMs)
    fields.fault(name, `must be from ${formatDuration(msMin)} to ${formatDuration(limitMs)}`)
  return ms
}

/** Reads a percentage as a fraction. The percent sign is required, because a bare `1` could mean 100% or 1%. */
export const readPercentage: ValueReader = (fields, name) => {
  const value = readRawValue(fields, name)
  if (value === undefined) return undefined
  // Parse with an exponent instead of dividing, because in floating point 99.9 / 100 is greater than 999 / 1000.
  const fraction = Number(`${/^(\d+(?:\.\d+)?) ?%$/.exec(String(value))?.[1]}e-2`)
  if (!(fraction <= 1)) fields.fault(name, 'must be a percentage from 0% to 100%, such as 99.5%')
  return fraction
}

export const readCount: ValueReader = (fields, name) =>
  readRawValue(fields, name) === undefined ? undefined : fields.whole(name, 0, { min: 0 })

export function readBounds(fields: ConfigReader, read: ValueReader): Bounds {
  const [atLeast, atMost] = [read(fields, 'atLeast'), read(fields, 'atMost')]
  if (atLeast !== undefined && atMost !== undefined && atLeast > atMost)
    fields.fault('atLeast', 'is more than atMost, so it can never hold')
  return { atLeast, atMost }
}

export function readBoundsAt(fields: ConfigReader, name: string, read: ValueReader): Bounds {
  const boundFields = fields.map(name)
  const bounds = readBounds(boundFields, read)
  boundFields.endWithChoices()
  return bounds
}

export const isBounded = ({ atLeast, atMost }: Bounds): boolean => atLeast !== undefined || atMost !== undefined

export const isWithin = (value: number, { atLeast = value, atMost = value }: Bounds): boolean =>
  value >= atLeast && value <= atMost

export function formatBounds({ atLeast, atMost }: Bounds, format: (value: number) => string): string {
  if (atLeast === undefined) return atMost === undefined ? '' : `at most ${format(atMost)}`
  if (atMost === undefined) return `at least ${format(atLeast)}`
  return atLeast === atMost ? format(atMost) : `${format(atLeast)} to ${format(atMost)}`
}

/** Reads a list of maps, and reports an error if it has more than `max` entries. */
export function readMapList(fields: ConfigReader, name: string, max: number): ConfigReader[] {
  const list = fields.maps(name)
  if (list.length > max) fields.fault(name, `has ${list.length} entries; the limit is ${max}`)
  return list.slice(0, max)
}

export function readRequiredText(fields: ConfigReader, name: string, description: string): string {
  const value = fields.raw(name)
  if (typeof value === 'string' && value.trim() !== '') return value
  fields.fault(name, value === undefined ? `is required: ${description}` : `must be ${description}, as a string`)
  return ''
}
