// Formats trace times as the cluster experienced them. A moment is the local time of day on the clock of a real
// cluster, and the time since the start in a simulation.
//
// Views compute in trace time, and pass both ends of a period to this file. Subtracting them would miss an advance.

import { signal } from '@preact/signals'
import { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { formatDurationUs } from '../../../observability/history/story/index.js'
import type { TraceHeader } from '../../../runtime/trace/index.js'
import { formatMoment, formatSecond, replaceTimesOfDay } from '../views/index.js'

/** The start of the displayed trace in milliseconds since 1970, or undefined if it uses simulated time. */
export const traceStartMs = signal<number | undefined>(undefined)

/** The history whose clock the displayed times follow. */
export const displayedHistory = signal(new ClusterHistory())

export const traceStartMsOf = (head: TraceHeader | undefined): number | undefined =>
  head?.source === 'cluster' && head.beganMs > 0 ? head.beganMs : undefined

/** Returns the `originUs` with which to format a result of `shownUsAt`. */
export const shownOriginUs = (): number | undefined => (traceStartMs.value === undefined ? undefined : 0)

/** Converts a trace time to the time that is shown for it, in microseconds since a local midnight or the start. */
export function shownUsAt(us: number): number {
  const { time } = displayedHistory.value
  const startMs = traceStartMs.value
  if (startMs === undefined) return time.elapsedUs(0, us)
  return localUsOf(time.isKnown ? time.msAt(us) : startMs + us / 1000)
}

const localUsOf = (ms: number): number => Math.round((ms - new Date(ms).getTimezoneOffset() * 60_000) * 1000)

/** Gives the times of day in a sentence the page's format. `us` is the trace time at which the sentence holds. */
export function withDisplayTimes(text: string, us: number): string {
  const { time } = displayedHistory.value
  if (!time.isKnown) return text
  return replaceTimesOfDay(text, time.msAt(us), ms => {
    const shownUs = traceStartMs.value === undefined ? Math.max(0, ms - time.msAt(0)) * 1000 : localUsOf(ms)
    return formatSecond(shownUs, shownOriginUs())
  })
}

/** Formats a time as `4.006 s` or `14:03:07.250`, with enough digits to distinguish times within a span of `spanUs`. */
export const formatDisplayTime = (us: number, spanUs?: number): string =>
  formatMoment(shownUsAt(us), spanUs, shownOriginUs())

/** Stands for the time of a change that was made before the cluster was last started. */
export const beforeRecording = 'before the recording'

/** Formats the time that passed on the cluster's clock between two trace times. */
export const formatElapsed = (fromUs: number, toUs: number): string =>
  formatDurationUs(displayedHistory.value.time.elapsedUs(fromUs, toUs))

/** Formats how long a message or a request took. */
export const formatLatency = (fromUs: number, toUs: number): string =>
  formatDurationUs(displayedHistory.value.time.latencyUs(fromUs, toUs))
