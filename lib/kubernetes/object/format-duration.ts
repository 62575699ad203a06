// Formats durations as `kubectl get` shows them, with two or three significant figures (apimachinery's
// duration.HumanDuration).

import { parseTime } from './timestamp.js'

/**
 * Returns a duration such as `5m` or `3d4h`. A negative duration of less than two seconds is tolerated as clock skew.
 */
export function humanDuration(ms: number): string {
  const seconds = Math.trunc(ms / 1000)
  if (seconds < -1) return '<invalid>'
  if (seconds < 0) return '0s'
  if (seconds < 120) return `${seconds}s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 10) return pair(minutes, 'm', seconds % 60, 's')
  if (minutes < 180) return `${minutes}m`
  const hours = Math.floor(minutes / 60)
  if (hours < 8) return pair(hours, 'h', minutes % 60, 'm')
  if (hours < 48) return `${hours}h`
  const days = Math.floor(hours / 24)
  if (days < 8) return pair(days, 'd', hours % 24, 'h')
  if (days < 2 * 365) return `${days}d`
  const years = Math.floor(days / 365)
  if (years < 8) return pair(years, 'y', days % 365, 'd')
  return `${years}y`
}

/** Formats the time since the timestamp, or returns `<unknown>` if there is none. */
export function age(timestamp: string | undefined, nowMs: number): string {
  const then = timestamp === undefined ? undefined : parseTime(timestamp)
  return then === undefined ? '<unknown>' : humanDuration(nowMs - then)
}

const pair = (large: number, largeUnit: string, small: number, smallUnit: string): string =>
  small === 0 ? `${large}${largeUnit}` : `${large}${largeUnit}${small}${smallUnit}`
