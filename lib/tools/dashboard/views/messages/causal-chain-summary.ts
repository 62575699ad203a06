// Turns a causal chain into a list of steps to display. A long chain that contains API writes is reduced to those
// writes, the actor starts and the selected message. Similar writes are merged into one step.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { createNameShortener, type NameShortener } from '../shorten-actor-names.js'
import type { CausalChain } from './causal-chain.js'
import { summarizeChange } from './change-summary.js'
import { participantOf } from './diagram.js'
import { describeMessage } from './message-descriptions.js'
import { type ApiCall, apiCallOf, keyOfCall } from './parse-api-request.js'
import { findRequestEffects, type RequestEffect } from './request-effects.js'

export interface ChainStep {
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
  readonly notifiedWatchers: readonly string[]
}

export interface ChainSummary {
  readonly steps: readonly ChainStep[]
  /** The number of steps that were left out. */
  readonly omittedCount: number
  /** The number of Event writes. They get no steps, because they only describe the other changes. */
  readonly eventWriteCount: number
}

const stepsMax = 200
const responseDelayUsMax = 50_000
const surroundingMessagesMax = 100_000
const shortChainMax = 12 // A chain with at most this many messages gets one step per message.

export function summarizeChain(history: ClusterHistory, chain: CausalChain): ChainSummary {
  const { messages, selected } = chain
  const name = createNameShortener(history, (messages.at(-1) as MessageRecord).atUs)
  const writes = writesIn(history, messages)
  if (messages.length <= shortChainMax || writes.length === 0)
    return truncateSteps(
      messages.map(message => asStep(message, name)),
      0
    )
  const shownWrites = writes.filter(
    ({ message, call }) => message === selected || (call.resource !== 'events' && call.resource !== 'leases')
  )
  const steps = [
    ...groupSimilarWrites(shownWrites).map(group => mergeIntoStep(history, group, name)),
    ...actorStartSteps(history, chain, name)
  ]
  if (!shownWrites.some(({ message }) => message === selected)) steps.push(asStep(selected, name))
  const events = writes.filter(({ message, call }) => message !== selected && call.resource === 'events').length
  return truncateSteps(
    steps.sort((a, b) => a.atUs - b.atUs),
    events
  )
}

const truncateSteps = (steps: readonly ChainStep[], eventWriteCount: number): ChainSummary => ({
  steps: steps.slice(0, stepsMax),
  omittedCount: Math.max(0, steps.length - stepsMax),
  eventWriteCount
})

function asStep(message: MessageRecord, name: NameShortener): ChainStep {
  const { id, atUs, sentUs, from, to, isLost } = message
  const destination = participantOf(from) === participantOf(to) ? '' : ` → ${name(to)}`
  return {
    atUs: sentUs,
    untilUs: atUs,
    actor: name(from),
    text: `${describeMessage(message)}${destination}${isLost === true ? ', lost' : ''}`,
    ids: [id],
    notifiedWatchers: []
  }
}

// Writes ------------------------------------------------------------------------------------------------------

interface Write {
  readonly message: MessageRecord
  readonly call: ApiCall
  readonly effect: RequestEffect | undefined
}

/**
 * Returns the messages in the chain's time range and shortly after it, up to `surroundingMessagesMax`. They include
 * responses and watch events that are not part of the chain.
 */
function surroundingMessages(history: ClusterHistory, messages: readonly MessageRecord[]): MessageRecord[] {
  const first = history.messageCountAt((messages[0] as MessageRecord).atUs - 1)
  const last = history.messageCountAt((messages.at(-1) as MessageRecord).atUs + responseDelayUsMax)
  return history.messages.slice(first, Math.min(last, first + surroundingMessagesMax))
}

function writesIn(history: ClusterHistory, messages: readonly MessageRecord[]): Write[] {
  const effects = findRequestEffects(history, surroundingMessages(history, messages))
  return messages.flatMap(message => {
    const call = apiCallOf(message)
    if (call?.isWrite !== true) return []
    const effect = effects.get(message.id)
    const isNew = effect !== undefined && isCreation(history, effect)
    return [{ message, call: isNew && call.subresource === '' ? { ...call, verb: 'create' } : call, effect }]
  })
}

/** Whether the write created the object. The path of an apply request does not show this. */
function isCreation(history: ClusterHistory, { key, revision }: RequestEffect): boolean {
  const versions = history.objectVersions(key)
  const index = versions.findLastIndex(version => version.revision === revision)
  return index >= 0 && (versions[index - 1]?.object ?? undefined) === undefined
}

/** Groups the writes by sender, verb, resource and subresource. */
function groupSimilarWrites(writes: readonly Write[]): [Write, ...Write[]][] {
  const groups = Map.groupBy(
    writes,
    ({ message, call }) => `${message.from} ${call.verb} ${call.resource} ${call.subresource}`
  )
  return [...groups.values()] as [Write, ...Write[]][]
}

function mergeIntoStep(history: ClusterHistory, group: readonly [Write, ...Write[]], name: NameShortener): ChainStep {
  const [{ call, message }] = group
  const keys = new Set(group.map(keyOf))
  const summary = summarizeWrites(history, group)
  const actor = name(message.from)
  const action = `${call.verb}${actor === 'you' ? '' : call.verb === 'patch' ? 'es' : 's'} ${call.subresource === '' ? '' : `the ${call.subresource} of `}`
  const target = keys.size === 1 ? [...keys][0] : `${keys.size} ${call.resource}`
  const times = group.length > keys.size ? `, ${group.length} times` : ''
  return {
    atUs: message.sentUs,
    untilUs: (group.at(-1) as Write).message.sentUs,
    actor,
    text: `${action}${target}${times}${summary}`,
    ids: group.map(write => write.message.id),
    notifiedWatchers: [...new Set(group.flatMap(({ effect }) => [...(effect?.notifiedWatchers ?? [])].map(name)))]
  }
}

/** The path of a create request has no name, so the key comes from the store write. */
const keyOf = ({ call, effect }: Write): string =>
  call.name === '' && effect !== undefined ? effect.key : keyOfCall(call)

/** Describes the last notable change made by these writes. */
function summarizeWrites(history: ClusterHistory, group: readonly Write[]): string {
  for (const { call, effect } of group.toReversed()) {
    if (effect === undefined || effect.revision === 0) continue
    const versions = history.objectVersions(effect.key)
    const index = versions.findLastIndex(({ revision }) => revision === effect.revision)
    const after = versions[index]?.object ?? undefined
    if (after === undefined) continue
    if (call.verb === 'bind') return group.length === 1 ? ` to ${after.spec?.nodeName}` : ''
    const summary = summarizeChange(versions[index - 1]?.object ?? undefined, after)
    if (summary !== '') return `: ${summary}`
  }
  return ''
}

// Actor starts

/**
 * Returns a step for each actor that was started during the chain. Such an actor is recognized by its first message,
 * whose cause is a message to the actor that started it.
 */
function actorStartSteps(history: ClusterHistory, { messages }: CausalChain, name: NameShortener): ChainStep[] {
  const steps = new Map<string, ChainStep>()
  for (const { id, from, cause, sentUs } of messages) {
    const starter = participantOf(history.message(cause)?.to ?? '')
    const actor = participantOf(from)
    if (starter === '' || starter === actor || steps.has(actor)) continue
    const start = history.actorStates(actor).findLast(({ atUs, state }) => state === 'running' && atUs <= sentUs)
    if (start === undefined) continue
    steps.set(actor, {
      atUs: start.atUs,
      untilUs: start.atUs,
      actor: name(starter),
      text: `starts ${name(actor)}`,
      ids: [id],
      notifiedWatchers: []
    })
  }
  return [...steps.values()]
}
