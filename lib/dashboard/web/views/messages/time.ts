// Computes, zooms and pans the time range that the message diagram shows.

import type { Span } from '../../../views/index.js'
import type { Play } from '../../play.js'

export const spanUsMin = 1_000
export const spanUsMax = 60_000_000
const margin = 0.05

const within = (us: number): number => Math.max(spanUsMin, Math.min(spanUsMax, us))

/** Returns the visible range. It ends at the displayed time and does not start before the recording. */
export function spanOf(play: Play): Span {
  const toUs = play.momentUs.value
  return { fromUs: Math.max(Math.min(play.chronicle.sinceUs, toUs - spanUsMin), toUs - play.spanUs.value), toUs }
}

/** Zooms around `aboutUs`. While the dashboard follows the present, it zooms around the displayed time instead. */
export function zoom(play: Play, factor: number, aboutUs = play.momentUs.value): void {
  const before = play.spanUs.value
  const span = within(before * factor)
  play.spanUs.value = span
  if (play.heldUs.value === undefined && !play.isOver.value) return
  const toUs = aboutUs + (play.momentUs.value - aboutUs) * (span / before)
  if (toUs !== play.momentUs.value) play.lookAt(toUs)
}

/** Moves the displayed time forward, or backward if `us` is negative. */
export function move(play: Play, us: number): void {
  play.lookAt(Math.max(play.chronicle.sinceUs, play.momentUs.value + us))
}

/** Zooms to the given range, or to as much of it as the maximum span allows. */
export function fit(play: Play, fromUs: number, toUs: number): void {
  const span = within((toUs - fromUs) * (1 + 2 * margin))
  play.spanUs.value = span
  play.lookAt(Math.min(toUs, fromUs + span) + span * margin)
}
