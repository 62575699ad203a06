// Formats a moment: as the local time of day for a real cluster, and as the time since the start for a simulation.

import { signal } from '@preact/signals'
import type { TraceHead } from '../../runtime/trace/index.js'
import { momentText } from '../views/index.js'

/** When what is shown began, in milliseconds since 1970; undefined: in no time of this world. */
export const beganMs = signal<number | undefined>(undefined)

export const beganMsOf = (head: TraceHead | undefined): number | undefined =>
  head?.source === 'cluster' && head.beganMs > 0 ? head.beganMs : undefined

/** What has to be added to moments about `us` to make them times of day. The time zone's offset may change while a cluster runs. */
export function originUsAt(us: number): number | undefined {
  const { value: ms } = beganMs
  return ms === undefined ? undefined : (ms - new Date(ms + us / 1000).getTimezoneOffset() * 60_000) * 1000
}

/** `4.006 s` or `14:03:07.250`, with as many digits as tell moments apart in a span of that length. */
export const moment = (us: number, spanUs?: number): string => momentText(us, spanUs, originUsAt(us))
