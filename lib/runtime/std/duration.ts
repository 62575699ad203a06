// Parses and formats human-readable durations, such as `30s`, `5m`, `1h30m` and `250ms`.

import { goDurationMs, goUnits } from './go-duration.js'

/**
 * Parses a Go duration into milliseconds, and also accepts `d` for days. Returns undefined if the text is invalid or
 * negative.
 */
export const parseDuration = (text: string): number | undefined =>
  text.startsWith('-') ? undefined : goDurationMs(text, { ...goUnits, d: 86_400e9 })

/** Formats a duration briefly, rounding down: `1.2s`, `3m20s`, `2h5m`, `4d3h`. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)}ms`
  if (ms < 10_000) return `${(Math.floor(ms / 100) / 10).toFixed(1)}s`
  const seconds = Math.floor(ms / 1_000)
  if (seconds < 60) return `${seconds}s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return formatTwoUnits(minutes, 'm', seconds % 60, 's')
  const hours = Math.floor(minutes / 60)
  if (hours < 24) return formatTwoUnits(hours, 'h', minutes % 60, 'm')
  return formatTwoUnits(Math.floor(hours / 24), 'd', hours % 24, 'h')
}

const formatTwoUnits = (large: number, largeUnit: string, small: number, smallUnit: string): string =>
  small === 0 ? `${large}${largeUnit}` : `${large}${largeUnit}${small}${smallUnit}`
