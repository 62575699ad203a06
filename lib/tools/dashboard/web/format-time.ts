// Formats a moment: as the local time of day for a real cluster, and as the time since the start for a simulation.

import { signal } from '@preact/signals'
import type { TraceHeader } from '../../../runtime/trace/index.js'
import { formatMoment } from '../views/index.js'

/** The start of the displayed trace in milliseconds since 1970, or undefined if it uses simulated time. */
export const traceStartMs = signal<number | undefined>(undefined)

export const traceStartMsOf = (head: TraceHeader | undefined): number | undefined =>
  head?.source === 'cluster' && head.beganMs > 0 ? head.beganMs : undefined

/**
 * Returns the offset that converts trace times near `us` to local time. It depends on `us` because the time zone's
 * offset may change while a cluster runs.
 */
export function originUsAt(us: number): number | undefined {
  const { value: ms } = traceStartMs
  return ms === undefined ? undefined : (ms - new Date(ms + us / 1000).getTimezoneOffset() * 60_000) * 1000
}

/** Formats a time as `4.006 s` or `14:03:07.250`, with enough digits to distinguish times within a span of `spanUs`. */
export const formatDisplayTime = (us: number, spanUs?: number): string => formatMoment(us, spanUs, originUsAt(us))
