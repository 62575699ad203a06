// Controls the speed of time in the Raft view. A message takes under a millisecond and a timeout over a second, so
// time runs slowly while a message is in flight and faster in between.

import type { ClusterHistory } from '../../../../../observability/history/cluster/index.js'
import { findAdjacentStep, type RingMessage, ringAt, type TourProgress, tourAt } from '../../../views/index.js'
import type { TimeDriver } from '../../dashboard-state.js'

/** Returns the time at which playback stops, or undefined if that is not known yet or playback never stops. */
type StopTime = (us: number) => number | undefined

/** Cluster microseconds per real millisecond while no message is in flight. */
const idleUsPerMs = 300
/** How long each kind of message stays on screen. Messages with longer labels stay longer, so that they can be read. */
const flightMs: Readonly<Record<RingMessage['kind'], number>> = {
  ask: 1900,
  yes: 1500,
  no: 1900,
  heartbeat: 900,
  entries: 900,
  ack: 450,
  other: 900
}
const pauseMs = 1100 // Playback pauses for this long at an event inside a member, such as a timeout or an election win.
const stepSpeedup = 4
const slideMs = 2500

const prefersReducedMotion = (): boolean => matchMedia('(prefers-reduced-motion: reduce)').matches

/** Returns the driver for normal playback. Users who prefer reduced motion get a series of still frames. */
export const playbackDriver = (history: ClusterHistory, stopTime: StopTime = () => undefined): TimeDriver =>
  prefersReducedMotion() ? slideshowDriver(history, stopTime) : smoothDriver(history, stopTime, 1)

/** Returns a driver that plays until the tour's next stop. */
export function tourDriver(history: ClusterHistory, progress: TourProgress): TimeDriver {
  const driver = playbackDriver(history, us => tourAt(history, us, progress).pauseUs)
  return (us, elapsedMs) => {
    const { skipToUs = 0 } = tourAt(history, us, progress)
    return us < skipToUs ? { us: skipToUs, isOver: false } : driver(us, elapsedMs)
  }
}

/** Returns a driver that plays until the first step after `fromUs`, which the cluster may not have reached yet. */
export function stepDriver(history: ClusterHistory, fromUs: number): TimeDriver {
  const stopTime = (): number | undefined => findAdjacentStep(history, fromUs, 1, 'message')?.atUs
  return prefersReducedMotion()
    ? us => advanceTo(stopTime() ?? Math.max(us, history.untilUs), stopTime())
    : smoothDriver(history, stopTime, stepSpeedup)
}

const advanceTo = (us: number, stopUs = Number.POSITIVE_INFINITY): ReturnType<TimeDriver> => ({
  us: Math.min(us, stopUs),
  isOver: us >= stopUs
})

function smoothDriver(history: ClusterHistory, stopTime: StopTime, speedup: number): TimeDriver {
  let pauseLeftMs = 0
  return (us, elapsedMs) => {
    pauseLeftMs -= elapsedMs
    if (pauseLeftMs > 0) return { us, isOver: false }
    const inFlight = ringAt(history, us).messages.filter(({ atUs }) => atUs > us)
    const usPerMs = Math.min(idleUsPerMs, ...inFlight.map(({ kind, sentUs, atUs }) => (atUs - sentUs) / flightMs[kind]))
    const nextUs = nextSendUs(history, us, us + Math.max(1, Math.round(usPerMs * elapsedMs * speedup)))
    const step = speedup === 1 ? findAdjacentStep(history, us, 1, 'election') : undefined
    if (step === undefined || step.atUs > nextUs || step.message !== undefined) return advanceTo(nextUs, stopTime(us))
    pauseLeftMs = pauseMs
    return advanceTo(step.atUs, stopTime(us))
  }
}

/** Returns the time at which the next Raft message is sent, or `untilUs` if none is sent before then. */
function nextSendUs(history: ClusterHistory, us: number, untilUs: number): number {
  let firstUs = untilUs
  for (const { type, sentUs } of history.messagesBetween(us, untilUs))
    if (type === 'raft' && sentUs > us) firstUs = Math.min(firstUs, sentUs)
  return firstUs
}

function slideshowDriver(history: ClusterHistory, stopTime: StopTime): TimeDriver {
  let pauseLeftMs = slideMs / 2
  return (us, elapsedMs) => {
    pauseLeftMs -= elapsedMs
    if (pauseLeftMs > 0) return { us, isOver: false }
    const nextUs = findAdjacentStep(history, us, 1, 'message')?.atUs
    if (nextUs !== undefined) pauseLeftMs = slideMs
    return advanceTo(nextUs ?? history.untilUs, stopTime(us))
  }
}
