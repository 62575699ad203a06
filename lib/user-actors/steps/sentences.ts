// Describes a step in one sentence, for reports and the playground.

import { machineOf } from '../../runtime/actor/index.js'
import { fitted, formatDuration, printableLine } from '../../runtime/std/index.js'
import { type ActorEvent, type Fields, responseSuffix } from './events.js'
import type { EventRef, Step } from './step.js'

const valueLengthMax = 36
const fieldsLengthMax = 70

/** `nameOf` returns the short display name for an address. */
export function sentenceOf(step: Step, event: ActorEvent, nameOf: (address: string) => string): string {
  const machine = machineOf(event.address)
  const actor = nameOf(event.address)
  const moment = momentOf(event, actor === machine ? 'it' : actor, nameOf)
  const message = `${actor}'s ${messageOf(event)} to ${nameOf(event.peer)}`
  const until = ({ until: ref, forMs }: { readonly until?: EventRef; readonly forMs: number }): string =>
    ref === undefined ? `for ${formatDuration(forMs)}` : `until ${nameOf(ref.address)} ${deedOf(ref)}`
  switch (step.action) {
    case 'kill':
    case 'power': {
      const back = step.forMs <= 1 ? 'at once' : `after ${formatDuration(step.forMs)}`
      return `${machine} ${step.action === 'kill' ? 'crashes' : 'loses power'} ${moment}, and restarts ${back}`
    }
    case 'pause':
      return `${machine} pauses for ${formatDuration(step.forMs)} ${moment}`
    case 'cut':
      return `${machine} is cut off from ${step.machines.join(', ').replace(/, (?=[^,]*$)/, ' and ')} for ${formatDuration(step.forMs)} ${moment}`
    case 'drop':
      return `${message} is lost`
    case 'duplicate':
      return `${message} arrives twice`
    case 'hold':
      return `${message} is held back ${until(step)}`
    case 'repeat':
      return `${message} is duplicated, and the copy is held back ${until(step)}`
  }
}

export const releaseSentence = ({ action }: Step, event: ActorEvent, nameOf: (address: string) => string): string =>
  `the ${action === 'repeat' ? 'copy of the' : 'held'} ${wordOf(event.name)} from ${nameOf(event.address)} goes on to ${nameOf(event.peer)}`

/** Lists the facts that changed in the restart, because they show which state the actor did not save. */
export function restartSentence({ address, value }: ActorEvent, nameOf: (address: string) => string): string {
  const [before, after] = value as readonly [Fields, Fields]
  const changes = Object.keys(after)
    .filter(name => before[name] !== undefined && before[name] !== after[name])
    .map(name => `${printableLine(name)}=${valueText(after[name])} (last shown: ${valueText(before[name])})`)
  return `${nameOf(address)} restarts${changes.length === 0 ? '' : ` with ${fitted(changes.join(', '), 2 * fieldsLengthMax)}`}`
}

export const showSentence = (actor: string, facts: ReadonlyMap<string, unknown>): string =>
  `${actor} shows ${fieldsText(Object.fromEntries(facts))}`

function momentOf(event: ActorEvent, subject: string, nameOf: (address: string) => string): string {
  const { kind, name, value, peer } = event
  const saves = `saves ${fieldsText(value) || 'its state'}`
  switch (kind) {
    case 'saving':
      return `just before ${subject} ${saves}`
    case 'saved':
      return `right after ${subject} ${saves}`
    case 'send':
      return `right after ${subject} sends ${messageOf(event)} to ${nameOf(peer)}`
    case 'receive':
      return `right after ${subject} receives ${messageOf(event)} from ${nameOf(peer)}`
    case 'show':
      return `right after ${subject} ${value === undefined ? `stops showing ${wordOf(name)}` : `shows ${fieldsText({ [name]: value })}`}`
    case 'timer':
      return `just before ${subject === 'it' ? 'its' : `${subject}'s`} ${timerOf(name)}`
    case 'start':
      return `right after ${subject} ${deedOf(event)}`
  }
}

function deedOf({ kind, name, nth }: EventRef): string {
  if (kind === 'start') return nth === 1 ? 'starts' : 'restarts'
  if (kind === 'saving' || kind === 'saved') return 'saves'
  if (kind === 'timer') return `wakes as its ${timerOf(name)}`
  return `${kind === 'show' ? 'changes' : `${kind}s`} ${wordOf(name)}`
}

const timerOf = (name: string): string =>
  name === 'sleep' ? 'sleep ends' : name === 'timeout' ? 'request times out' : `timer ${wordOf(name)} fires`

const wordOf = (name: string): string =>
  printableLine(name.endsWith(responseSuffix) ? `${name.slice(0, -responseSuffix.length)} response` : name)

function messageOf({ name, value }: ActorEvent): string {
  const text = fieldsText(value)
  return text === '' ? wordOf(name) : `${wordOf(name)} (${text})`
}

function fieldsText(value: unknown): string {
  if (value === undefined) return ''
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return valueText(value)
  const { code, definite } = value as Fields
  if (typeof code === 'string' && typeof definite === 'boolean') return `error ${valueText(code)}`
  const fields = Object.entries(value).map(([key, one]) => `${printableLine(key)}=${valueText(one)}`)
  return fitted(fields.join(' '), fieldsLengthMax)
}

/** A long list is truncated at its start, because the newest items are usually at the end. */
function valueText(value: unknown): string {
  const text = printableLine(typeof value === 'string' && /^[[{]|^null$/.test(value) ? value : JSON.stringify(value ?? null))
  if (text.length <= valueLengthMax) return text
  const end = text.slice(-valueLengthMax)
  const at = end.indexOf(text.startsWith('[{') ? ',{' : ',')
  return text.startsWith('[') && at >= 0 ? `[…${end.slice(at)}` : fitted(text, valueLengthMax)
}
