// Parses the time of a question about the past, and finds the state that the components had then.

import { parseTime } from '../../../kubernetes/object/index.js'
import { goDurationMs } from '../../../runtime/std/index.js'
import type { ComponentState } from './components.js'
import { stops } from './fault-spans.js'
import { type History, isWrite } from './history.js'
import { leaderSubjects, resignationsOf, takeoversOf } from './leaders.js'
import { actorOfRecord } from './lookup.js'

const dayMs = 86_400_000
const timeOfDay = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?z?$/i
const timestamp = /^\d{4}-\d\d-\d\d[t ]\d\d:\d\d:\d\d(\.\d+)?(z|[+-]\d\d:\d\d)?$/i
/** Answers print whole seconds, so a time includes all of its second. */
const restOfSecondMs = 999

/** Accepts a time of day in UTC, which means its last occurrence, an RFC 3339 timestamp, or a duration before now. */
export function parseMoment(text: string, nowMs: number): number | undefined {
  const [, hours, minutes, seconds = 0] = timeOfDay.exec(text) ?? []
  if (hours !== undefined) {
    const timeMs = nowMs - (nowMs % dayMs) + ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000
    return (timeMs > nowMs ? timeMs - dayMs : timeMs) + restOfSecondMs
  }
  const [whole, fraction, zone] = timestamp.exec(text) ?? []
  if (whole !== undefined) {
    const timeMs = parseTime(`${whole.toUpperCase().replace(' ', 'T')}${zone === undefined ? 'Z' : ''}`)
    return timeMs === undefined ? undefined : timeMs + (fraction === undefined ? restOfSecondMs : 0)
  }
  const agoMs = goDurationMs(text.replace(/^-|\s*ago$/gi, ''))
  return agoMs === undefined ? undefined : nowMs - agoMs
}

/** Returns the components as they were at the end of a history. One that no fault had stopped counts as running. */
export function componentsAtEnd(history: History, components: readonly ComponentState[]): ComponentState[] {
  const { active } = history.faults
  return components.map(({ overloads: _, ...component }) => {
    const effects = active.filter(span => stops(span, component.address)).map(({ effect }) => effect)
    const state = effects.includes('down') ? 'down' : effects.includes('paused') ? 'paused' : 'running'
    return { ...component, state, isLeader: state !== 'down' && wasLeader(history, component) }
  })
}

function wasLeader(history: History, { actor, address, isLeader }: ComponentState): boolean {
  const object = leaderSubjects.get(actor)
  const takeover = object === undefined ? undefined : takeoversOf(history, object).at(-1)
  if (object === undefined || takeover === undefined) return isLeader
  const isRelease = isWrite(takeover) && takeover.entry.state?.holder === undefined
  const hasResigned = resignationsOf(history, object).some(
    resignation => resignation.address === address && resignation.position > takeover.position
  )
  return actorOfRecord(takeover) === address && !isRelease && !hasResigned
}
