// Describes a fault step in one sentence, for reports and the playground.

import { machineOf } from '../../../runtime/actor/index.js'
import { formatDuration, toPrintableLine, truncateToWidth } from '../../../runtime/std/index.js'
import { type ActorEvent, type Fields, responseSuffix } from './event-tracker.js'
import type { EventRef, FaultStep } from './event-triggered-fault.js'

const valueLengthMax = 36
const fieldsLengthMax = 70

/** `nameOf` returns the short display name for an address. */
export function describeStep(step: FaultStep, event: ActorEvent, nameOf: (address: string) => string): string {
  const machine = machineOf(event.address)
  const actor = nameOf(event.address)
  const moment = describeMoment(event, actor === machine ? 'it' : actor, nameOf)
  const message = `${actor}'s ${formatMessage(event)} to ${nameOf(event.peer)}`
  const until = ({ until: ref, forMs }: { readonly until?: EventRef; readonly forMs: number }): string =>
    ref === undefined ? `for ${formatDuration(forMs)}` : `until ${nameOf(ref.address)} ${describeEvent(ref)}`
  switch (step.action) {
    case 'kill':
    case 'power': {
      const restartTime = step.forMs <= 1 ? 'at once' : `after ${formatDuration(step.forMs)}`
      return `${machine} ${step.action === 'kill' ? 'crashes' : 'loses power'} ${moment}, and restarts ${restartTime}`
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

export const describeRelease = (
  { action }: FaultStep,
  event: ActorEvent,
  nameOf: (address: string) => string
): string =>
  `the ${action === 'repeat' ? 'copy of the' : 'held'} ${formatEventName(event.name)} from ${nameOf(event.address)} goes on to ${nameOf(event.peer)}`

/** Lists the facts that changed in the restart, because they show which state the actor did not save. */
export function describeRestart({ address, value }: ActorEvent, nameOf: (address: string) => string): string {
  const [before, after] = value as readonly [Fields, Fields]
  const changes = Object.keys(after)
    .filter(name => before[name] !== undefined && before[name] !== after[name])
    .map(name => `${toPrintableLine(name)}=${formatValue(after[name])} (last shown: ${formatValue(before[name])})`)
  return `${nameOf(address)} restarts${changes.length === 0 ? '' : ` with ${truncateToWidth(changes.join(', '), 2 * fieldsLengthMax)}`}`
}

export const describeFacts = (actor: string, facts: ReadonlyMap<string, unknown>): string =>
  `${actor} shows ${formatFields(Object.fromEntries(facts))}`

function describeMoment(event: ActorEvent, subject: string, nameOf: (address: string) => string): string {
  const { kind, name, value, peer } = event
  const saves = `saves ${formatFields(value) || 'its state'}`
  switch (kind) {
    case 'saving':
      return `just before ${subject} ${saves}`
    case 'saved':
      return `right after ${subject} ${saves}`
    case 'send':
      return `right after ${subject} sends ${formatMessage(event)} to ${nameOf(peer)}`
    case 'receive':
      return `right after ${subject} receives ${formatMessage(event)} from ${nameOf(peer)}`
    case 'show':
      return `right after ${subject} ${value === undefined ? `stops showing ${formatEventName(name)}` : `shows ${formatFields({ [name]: value })}`}`
    case 'timer':
      return `just before ${subject === 'it' ? 'its' : `${subject}'s`} ${describeTimer(name)}`
    case 'start':
      return `right after ${subject} ${describeEvent(event)}`
  }
}

function describeEvent({ kind, name, nth }: EventRef): string {
  if (kind === 'start') return nth === 1 ? 'starts' : 'restarts'
  if (kind === 'saving' || kind === 'saved') return 'saves'
  if (kind === 'timer') return `wakes as its ${describeTimer(name)}`
  return `${kind === 'show' ? 'changes' : `${kind}s`} ${formatEventName(name)}`
}

const describeTimer = (name: string): string =>
  name === 'sleep' ? 'sleep ends' : name === 'timeout' ? 'request times out' : `timer ${formatEventName(name)} fires`

const formatEventName = (name: string): string =>
  toPrintableLine(name.endsWith(responseSuffix) ? `${name.slice(0, -responseSuffix.length)} response` : name)

function formatMessage({ name, value }: ActorEvent): string {
  const text = formatFields(value)
  return text === '' ? formatEventName(name) : `${formatEventName(name)} (${text})`
}

function formatFields(value: unknown): string {
  if (value === undefined) return ''
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return formatValue(value)
  const { code, definite } = value as Fields
  if (typeof code === 'string' && typeof definite === 'boolean') return `error ${formatValue(code)}`
  const fields = Object.entries(value).map(([key, field]) => `${toPrintableLine(key)}=${formatValue(field)}`)
  return truncateToWidth(fields.join(' '), fieldsLengthMax)
}

/** A long list is truncated at its start, because the newest items are usually at the end. */
function formatValue(value: unknown): string {
  const text = toPrintableLine(
    typeof value === 'string' && /^[[{]|^null$/.test(value) ? value : JSON.stringify(value ?? null)
  )
  if (text.length <= valueLengthMax) return text
  const end = text.slice(-valueLengthMax)
  const at = end.indexOf(text.startsWith('[{') ? ',{' : ',')
  return text.startsWith('[') && at >= 0 ? `[…${end.slice(at)}` : truncateToWidth(text, valueLengthMax)
}
