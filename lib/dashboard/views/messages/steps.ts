// Turns a causal chain into a list of steps. A long chain shows only its API writes, and merges similar writes into one step.

import { addTo } from '../../../runtime/std/index.js'
import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { type ShortName, shortNames } from '../short-names.js'
import { type ApiCall, apiCallOf, keyOfCall } from './api-call.js'
import type { Chain } from './chain.js'
import { speakerOf } from './diagram.js'
import { type Effect, effectsIn } from './effects.js'
import { saying } from './message-words.js'
import { newsOf } from './news.js'

export interface Step {
  /** `atUs` and `untilUs` are the times of the first and last message in the step. */
  readonly atUs: number
  readonly untilUs: number
  /** The actor's shortest unambiguous name. */
  readonly actor: string
  /** The phrase that follows the actor's name. */
  readonly text: string
  /** Message ids. Selecting the step highlights the first. */
  readonly ids: readonly number[]
  /** The watchers that were notified of the step's writes. */
  readonly heard: readonly string[]
}

export interface Told {
  readonly steps: readonly Step[]
  /** The number of steps that were left out. */
  readonly more: number
  /** The number of Event writes. They get no steps, because they only describe the other changes. */
  readonly events: number
}

const stepsMax = 200
const answerUsMax = 50_000
const aroundMax = 100_000
const shortMax = 12 // A chain with at most this many messages gets one step per message.

export function stepsOf(chronicle: Chronicle, chain: Chain): Told {
  const { messages, chosen } = chain
  const name = shortNames(chronicle, (messages.at(-1) as MessageRecord).atUs)
  const writes = writesIn(chronicle, messages)
  if (messages.length <= shortMax || writes.length === 0)
    return cut(
      messages.map(message => asStep(message, name)),
      0
    )
  const told = writes.filter(({ message, call }) => message === chosen || (call.resource !== 'events' && call.resource !== 'leases'))
  const steps = [...alike(told).map(group => asOneStep(chronicle, group, name)), ...beginnings(chronicle, chain, name)]
  if (!told.some(({ message }) => message === chosen)) steps.push(asStep(chosen, name))
  const events = writes.filter(({ message, call }) => message !== chosen && call.resource === 'events').length
  return cut(
    steps.sort((a, b) => a.atUs - b.atUs),
    events
  )
}

const cut = (steps: readonly Step[], events: number): Told => ({
  steps: steps.slice(0, stepsMax),
  more: Math.max(0, steps.length - stepsMax),
  events
})

function asStep(message: MessageRecord, name: ShortName): Step {
  const { id, atUs, sentUs, from, to, isLost } = message
  const way = speakerOf(from) === speakerOf(to) ? '' : ` → ${name(to)}`
  return {
    atUs: sentUs,
    untilUs: atUs,
    actor: name(from),
    text: `${saying(message)}${way}${isLost === true ? ', lost' : ''}`,
    ids: [id],
    heard: []
  }
}

// Writes ------------------------------------------------------------------------------------------------------

interface Write {
  readonly message: MessageRecord
  readonly call: ApiCall
  readonly effect: Effect | undefined
}

/** Returns all messages in the chain's time range, including responses and watch events that are not part of the chain. */
function around(chronicle: Chronicle, messages: readonly MessageRecord[]): MessageRecord[] {
  const first = chronicle.placeOf((messages[0] as MessageRecord).atUs - 1)
  const last = chronicle.placeOf((messages.at(-1) as MessageRecord).atUs + answerUsMax)
  return chronicle.messages.slice(first, Math.min(last, first + aroundMax))
}

function writesIn(chronicle: Chronicle, messages: readonly MessageRecord[]): Write[] {
  const effects = effectsIn(chronicle, around(chronicle, messages))
  return messages.flatMap(message => {
    const call = apiCallOf(message)
    if (call?.isWrite !== true) return []
    const effect = effects.get(message.id)
    const isNew = effect !== undefined && isFirst(chronicle, effect)
    return [{ message, call: isNew && call.part === '' ? { ...call, verb: 'create' } : call, effect }]
  })
}

/** Whether the write created the object. The path of an apply request does not show this. */
function isFirst(chronicle: Chronicle, { key, revision }: Effect): boolean {
  const versions = chronicle.objectVersions(key)
  const at = versions.findLastIndex(version => version.revision === revision)
  return at >= 0 && (versions[at - 1]?.object ?? undefined) === undefined
}

/** Groups the writes by sender, verb, resource and subresource. */
function alike(writes: readonly Write[]): [Write, ...Write[]][] {
  const groups = new Map<string, [Write, ...Write[]]>()
  for (const write of writes) {
    const { verb, resource, part } = write.call
    const kind = `${write.message.from} ${verb} ${resource} ${part}`
    addTo(groups, kind, write)
  }
  return [...groups.values()]
}

function asOneStep(chronicle: Chronicle, group: readonly [Write, ...Write[]], name: ShortName): Step {
  const [{ call, message }] = group
  const keys = new Set(group.map(keyOf))
  const news = newsIn(chronicle, group)
  const actor = name(message.from)
  const does = `${call.verb}${actor === 'you' ? '' : call.verb === 'patch' ? 'es' : 's'} ${call.part === '' ? '' : `the ${call.part} of `}`
  const what = keys.size === 1 ? [...keys][0] : `${keys.size} ${call.resource}`
  const times = group.length > keys.size ? `, ${group.length} times` : ''
  return {
    atUs: message.sentUs,
    untilUs: (group.at(-1) as Write).message.sentUs,
    actor,
    text: `${does}${what}${times}${news}`,
    ids: group.map(write => write.message.id),
    heard: [...new Set(group.flatMap(({ effect }) => [...(effect?.heard ?? [])].map(name)))]
  }
}

/** The path of a create request has no name, so the key comes from the store write. */
const keyOf = ({ call, effect }: Write): string => (call.name === '' && effect !== undefined ? effect.key : keyOfCall(call))

/** Describes the last notable change made by these writes. */
function newsIn(chronicle: Chronicle, group: readonly Write[]): string {
  for (const { call, effect } of group.toReversed()) {
    if (effect === undefined || effect.revision === 0) continue
    const versions = chronicle.objectVersions(effect.key)
    const at = versions.findLastIndex(({ revision }) => revision === effect.revision)
    const after = versions[at]?.object ?? undefined
    if (after === undefined) continue
    if (call.verb === 'bind') return group.length === 1 ? ` to ${after.spec?.nodeName}` : ''
    const news = newsOf(versions[at - 1]?.object ?? undefined, after)
    if (news !== '') return `: ${news}`
  }
  return ''
}

// Actor starts

/**
 * Returns a step for each actor that was started during the chain. Such an actor is recognized by its first message,
 * whose cause is a message to the actor that started it.
 */
function beginnings(chronicle: Chronicle, { messages }: Chain, name: ShortName): Step[] {
  const steps = new Map<string, Step>()
  for (const { id, from, cause, sentUs } of messages) {
    const starter = speakerOf(chronicle.message(cause)?.to ?? '')
    const actor = speakerOf(from)
    if (starter === '' || starter === actor || steps.has(actor)) continue
    const start = chronicle.actorStates(actor).findLast(({ atUs, state }) => state === 'running' && atUs <= sentUs)
    if (start === undefined) continue
    steps.set(actor, { atUs: start.atUs, untilUs: start.atUs, actor: name(starter), text: `starts ${name(actor)}`, ids: [id], heard: [] })
  }
  return [...steps.values()]
}
