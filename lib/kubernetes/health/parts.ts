// Finds problems with a cluster's actors, from their state and the facts that they publish.

import { type Facts, machineOf } from '../../runtime/actor/index.js'
import { addTo } from '../../runtime/std/index.js'
import { isOfOtherMember } from '../names/index.js'
import type { ActorLine, Problem } from './status.js'

export interface Part {
  readonly address: string
  readonly actor: string
  readonly state: ActorLine['state']
  /** The actor's own facts, plus `onDemand` (not started until needed) and `removed` (no longer a store member). */
  readonly facts: Facts
}

/** These actors start and stop routinely, and pause with the actor that starts them. */
const starters: Readonly<Record<string, readonly string[]>> = { controller: ['controller-manager'], container: ['containers', 'runc'] }
const isUp = ({ state }: Part): boolean => state === 'running' || state === 'paused'

export const expected = (parts: readonly Part[]): Part[] =>
  parts.filter(
    ({ actor, state, facts }) =>
      facts.removed !== true && facts.role !== 'removed' && (state !== 'down' || (facts.onDemand !== true && starters[actor] === undefined))
  )

/** A machine on which nothing runs counts as one problem. */
export function partProblems(parts: readonly Part[]): Problem[] {
  const machines = new Map<string, Part[]>()
  for (const part of parts) {
    const name = machineOf(part.address)
    addTo(machines, name, part)
  }
  return [...machines].flatMap(([name, own]): Problem[] => {
    if (name === 'root' || own.some(({ state }) => state === 'running')) return own.flatMap(part => problemsWith(part, own))
    const state = own.some(isUp) ? 'paused' : 'down'
    const isResumed = own.some(part => part.state !== 'down')
    return [{ subject: name, level: 'bad', text: `${name} is ${state}`, ...(isResumed && { resume: name }) }]
  })
}

const states = {
  paused: 'is paused',
  down: 'is down',
  held: 'is held down',
  'given up': 'crashed too often and is no longer restarted'
} as const

function problemsWith({ address, actor, state, facts }: Part, neighbours: readonly Part[]): Problem[] {
  const { alarms = '', problem = '', down = '', ready } = facts
  if (state === 'paused' && neighbours.some(other => starters[actor]?.includes(other.actor) && other.state === 'paused')) return []
  const of = (level: Problem['level'], text: string, subject = address): Problem => ({ subject, level, text: `${subject}${text}` })
  if (state !== 'running') return [{ ...of('bad', ` ${states[state]}`), ...(state !== 'down' && { resume: address }) }]
  const missed = String(down)
    .split(' ')
    .filter(child => child !== '' && !neighbours.some(other => other.address === child))
  return [
    ...(alarms === '' ? [] : [of('bad', ` has raised the alarm ${alarms}`)]),
    ...(problem === '' ? [] : [of('bad', `: ${problem}`)]),
    ...(problem === '' && ready === false ? [of('waiting', ' is not ready')] : []),
    ...missed.map(child => ({ ...of('bad', ' is down', child), resume: child }))
  ]
}

export function leaderless(parts: readonly Part[], component: string): Problem[] {
  const all = parts.filter(({ actor }) => actor === component)
  const isLed = all.some(
    ({ address, state, facts }) =>
      state === 'running' && (facts.role === 'leader' || facts.leader === true || isOfOtherMember(facts.holder, address))
  )
  return all.length === 0 || isLed ? [] : [{ subject: component, level: 'waiting', text: `${component} has no leader` }]
}

/**
 * Returns why no store member can reach a majority. It returns undefined if one can, or if there is no store. `cuts`
 * holds the cut links as `from>to`.
 */
export function quorumLoss(parts: readonly Part[], cuts: readonly string[]): string | undefined {
  const voters = parts.filter(({ actor, facts }) => actor === 'store' && facts.role !== 'learner')
  const able = voters.filter(({ state, facts }) => state === 'running' && facts.role !== 'rejoining').map(one => machineOf(one.address))
  const needed = (voters.length >> 1) + 1
  const reached = (one: string): string[] => able.filter(other => !cuts.includes(`${one}>${other}`) && !cuts.includes(`${other}>${one}`))
  if (voters.length === 0 || able.some(one => reached(one).length >= needed)) return undefined
  if (able.length >= needed) return `no ${needed} of its ${voters.length} members can reach each other`
  return voters.length === 1 ? 'its only member cannot vote' : `${able.length} of its ${voters.length} members can vote`
}
