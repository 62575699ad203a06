// Turns one record of the history into a sentence in the past tense.

import { flooderActor } from '../../../kubernetes/names/index.js'
import { missedRemoval } from './causes.js'
import type { Fault } from './fault-spans.js'
import { type Change, type History, isWrite } from './history.js'
import { describeActor, describeObject, fillIn, machineOf } from './names.js'
import { describeWrite } from './write-phrases.js'

export function authorOf(change: Change): string {
  const { why } = change.entry
  if (why?.author !== undefined) return why.author
  if (!isWrite(change)) return describeActor(change.address)
  const { from, user, program } = change.entry
  if (from === undefined) return `${program === 'unknown' ? 'A client' : program} (user ${user})`
  if (from === flooderActor) return 'The flood'
  return machineOf(from) === 'root' ? 'You' : describeActor(from)
}

export const authorOfFault = ({ address }: Fault): string => (address === 'nemesis' ? 'nemesis' : 'You')

export function describeChange(history: History, change: Change, subject: string, aspects?: readonly string[]): string {
  const { object, why } = change.entry
  const action = isWrite(change)
    ? describeWrite(history, change, describeObject(object, subject), aspects)
    : fillIn(change.entry.action, object, subject)
  const reason = why?.reason === undefined ? '' : `, because ${why.reason}`
  return toSentence(`${authorOf(change)} ${action}${reason}`) + describeStaleCache(history, change)
}

function describeStaleCache(history: History, change: Change): string {
  const cause = change.entry.why?.causes.find(cause => typeof cause === 'object' && cause.type === 'cache')
  if (cause === undefined || missedRemoval(history, cause, change) === undefined) return ''
  return ` It took over a pod that had already been removed, because ${cause.server} had listed it from a stale cache.`
}

/** Adds a full stop, and capitalizes the first word unless it may be a name. */
export function toSentence(text: string): string {
  const capitalized = text.replace(
    /^(?:the|pod|thread|messages) /,
    word => word.charAt(0).toUpperCase() + word.slice(1)
  )
  return /[.!?]$/.test(text) ? capitalized : `${capitalized}.`
}

const irregularVerbs: Readonly<Record<string, string>> = {
  cut: 'cut',
  drop: 'dropped',
  make: 'made',
  set: 'set',
  shut: 'shut',
  stop: 'stopped'
}

/** A fault describes itself in the present tense, as in `You kill worker-1`. */
export function describeFault({ entry }: Fault): string {
  const pastOf = (verb: string): string =>
    (Object.hasOwn(irregularVerbs, verb) ? irregularVerbs[verb] : undefined) ?? verb.replace(/e?$/, 'ed')
  return toSentence(entry.text.replace(/^You (\w+)/, (_, verb: string) => `You ${pastOf(verb)}`))
}
