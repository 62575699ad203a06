// Puts the steps of a saved run in order, with the pauses between them.
//
// A step on objects blocks until its request has succeeded, but a user goes on meanwhile. So a request that had to wait
// runs beside the steps of that period, which may include the heal that it waits for. Requests follow each other in the
// order in which they took effect.

import { roundDuration } from './fault-steps.js'
import type { Step, TimedAction, Translation } from './step.js'

export interface TranslatedAction extends Translation {
  readonly action: TimedAction
}

export interface ScheduledAction extends TranslatedAction {
  readonly type: 'action'
  /** This is set for a request that may meet an outage. It is repeated for this long. */
  readonly withinMs?: number
}

export type ScheduleItem =
  | ScheduledAction
  | { readonly type: 'wait'; readonly ms: number }
  | { readonly type: 'together'; readonly request: ScheduledAction; readonly meanwhile: readonly ScheduleItem[] }

interface Start {
  readonly atUs: number
  readonly translated: TranslatedAction
}

/** The last action needs time to show its effects, even if the run was saved at once. */
const lastWaitMsMin = 5_000
/** A request that took longer has waited for something. */
const promptUsMax = 1_000_000
const minuteMs = 60_000

const isFaultStep = (step: Step | undefined): boolean => step !== undefined && step.effect === undefined

/** `actions` are in time order, and the run ends at `untilUs`. */
export function schedule(actions: readonly TranslatedAction[], untilUs: number): ScheduleItem[] {
  const starts = orderStarts(actions)
  const firstFaultUs = actions.find(({ step }) => isFaultStep(step))?.action.atUs ?? Number.POSITIVE_INFINITY
  let elapsedMs = 0
  const waitUntil = (us: number, msMin = 0): ScheduleItem[] => {
    const ms = Math.max(msMin, roundDuration(us / 1000 - elapsedMs))
    elapsedMs += ms
    return ms === 0 ? [] : [{ type: 'wait', ms }]
  }
  const takeUntil = (endUs: number): ScheduleItem[] => {
    const items: ScheduleItem[] = []
    while ((starts[0]?.atUs ?? endUs) < endUs) items.push(...take(starts.shift() as Start))
    return items
  }
  const take = ({ atUs, translated }: Start): ScheduleItem[] => {
    const pause = translated.step === undefined ? [] : waitUntil(atUs)
    const effectUs = translated.step?.effect?.atUs
    if (effectUs === undefined || effectUs < firstFaultUs) return [...pause, { type: 'action', ...translated }]
    // Another run may recover more slowly.
    const withinMs = (1 + Math.round((effectUs - atUs) / 1000 / minuteMs)) * minuteMs
    const request: ScheduledAction = { type: 'action', ...translated, withinMs }
    const isOvertaken = starts.some(start => start.atUs < effectUs && isFaultStep(start.translated.step))
    if (!isOvertaken && effectUs - atUs <= promptUsMax) return [...pause, request]
    return [...pause, { type: 'together', request, meanwhile: [...takeUntil(effectUs), ...waitUntil(effectUs)] }]
  }
  return [...takeUntil(Number.POSITIVE_INFINITY), ...waitUntil(untilUs, lastWaitMsMin)]
}

/** A request starts no earlier than the one before it has taken effect. */
function orderStarts(actions: readonly TranslatedAction[]): Start[] {
  const requests = actions.flatMap(translated => {
    const effect = translated.step?.effect
    return effect === undefined ? [] : [{ translated, effect }]
  })
  requests.sort((a, b) => a.effect.revision - b.effect.revision)
  const requestStarts = requests.map(({ translated }, index) => ({
    atUs: Math.max(translated.action.atUs, requests[index - 1]?.effect.atUs ?? 0),
    translated
  }))
  const others = actions.filter(({ step }) => step?.effect === undefined)
  const otherStarts = others.map(translated => ({ atUs: translated.action.atUs, translated }))
  return [...requestStarts, ...otherStarts].sort((a, b) => a.atUs - b.atUs)
}
