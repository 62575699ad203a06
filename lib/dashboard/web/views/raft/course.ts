// Controls the speed of time in the Raft view. A message takes under a millisecond and a timeout takes hundreds, so time runs slowly while
// a message is in flight and faster in between.

import type { Chronicle } from '../../../cluster-history/index.js'
import { type RingMessage, ringAt, stepBeside, type TourProgress, tourAt } from '../../../views/index.js'
import type { Course } from '../../play.js'

/** Returns the time at which playback stops, or undefined if that is not known yet or playback never stops. */
type Goal = (us: number) => number | undefined

/** Cluster microseconds per real millisecond while no message is in flight. */
const quietUsPerMs = 110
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
const restMs = 1100 // Playback pauses for this long at an event inside a member, such as a timeout or an election win.
const stepHaste = 4
const slideMs = 2500

const wantsNoMotion = (): boolean => matchMedia('(prefers-reduced-motion: reduce)').matches

/** Returns the driver for normal playback. Users who prefer reduced motion get a series of still frames. */
export const watching = (chronicle: Chronicle, goal: Goal = () => undefined): Course =>
  wantsNoMotion() ? slides(chronicle, goal) : gliding(chronicle, goal, 1)

/** Returns a driver that plays until the tour's next stop. */
export function touring(chronicle: Chronicle, progress: TourProgress): Course {
  const course = watching(chronicle, us => tourAt(chronicle, us, progress).holdUs)
  return (us, passedMs) => {
    const { beginUs = 0 } = tourAt(chronicle, us, progress)
    return us < beginUs ? { us: beginUs, isOver: false } : course(us, passedMs)
  }
}

/** Returns a driver that plays until the first step after `fromUs`, which the cluster may not have reached yet. */
export function stepping(chronicle: Chronicle, fromUs: number): Course {
  const goal = (): number | undefined => stepBeside(chronicle, fromUs, 1, 'message')?.atUs
  return wantsNoMotion() ? us => ending(goal() ?? Math.max(us, chronicle.untilUs), goal()) : gliding(chronicle, goal, stepHaste)
}

const ending = (us: number, goalUs = Number.POSITIVE_INFINITY): ReturnType<Course> => ({ us: Math.min(us, goalUs), isOver: us >= goalUs })

function gliding(chronicle: Chronicle, goal: Goal, haste: number): Course {
  let restingMs = 0
  return (us, passedMs) => {
    restingMs -= passedMs
    if (restingMs > 0) return { us, isOver: false }
    const flying = ringAt(chronicle, us).messages.filter(({ atUs }) => atUs > us)
    const usPerMs = Math.min(quietUsPerMs, ...flying.map(({ kind, sentUs, atUs }) => (atUs - sentUs) / flightMs[kind]))
    const nextUs = departure(chronicle, us, us + Math.max(1, Math.round(usPerMs * passedMs * haste)))
    const step = haste === 1 ? stepBeside(chronicle, us, 1, 'election') : undefined
    if (step === undefined || step.atUs > nextUs || step.message !== undefined) return ending(nextUs, goal(us))
    restingMs = restMs
    return ending(step.atUs, goal(us))
  }
}

/** Returns the time at which the next Raft message is sent, or `untilUs` if none is sent before then. */
function departure(chronicle: Chronicle, us: number, untilUs: number): number {
  let firstUs = untilUs
  for (const { type, sentUs } of chronicle.messagesBetween(us, untilUs))
    if (type === 'raft' && sentUs > us) firstUs = Math.min(firstUs, sentUs)
  return firstUs
}

function slides(chronicle: Chronicle, goal: Goal): Course {
  let restingMs = slideMs / 2
  return (us, passedMs) => {
    restingMs -= passedMs
    if (restingMs > 0) return { us, isOver: false }
    const nextUs = stepBeside(chronicle, us, 1, 'message')?.atUs
    if (nextUs !== undefined) restingMs = slideMs
    return ending(nextUs ?? chronicle.untilUs, goal(us))
  }
}
