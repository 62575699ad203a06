// Finds problems with a cluster's actors, from their state and the facts that they publish.

import { type ActorFacts, machineOf } from '../../runtime/actor/index.js'
import { floodClientActor, isHeldByOtherMember } from '../names/index.js'
import type { ActorLine, Problem } from './cluster-status.js'
import { leadershipOf } from './leadership.js'

export interface ComponentState {
  readonly address: string
  readonly actor: string
  readonly state: ActorLine['state']
  /** The actor's own facts, plus `onDemand` (not started until needed) and `removed` (no longer a store member). */
  readonly facts: ActorFacts
  /** When this state began, if it comes from a trace. */
  readonly atUs?: number
}

/**
 * Maps each actor that starts and stops routinely to the parent actors that can start it. Such an actor pauses together
 * with its parent.
 */
const parentsByActor: Readonly<Record<string, readonly string[]>> = {
  controller: ['controller-manager'],
  container: ['shim', 'runc'],
  [floodClientActor]: []
}
const isUp = ({ state }: ComponentState): boolean => state === 'running' || state === 'paused'

export const expectedComponents = (components: readonly ComponentState[]): ComponentState[] =>
  components.filter(
    ({ actor, state, facts }) =>
      facts.removed !== true &&
      facts.role !== 'removed' &&
      (state !== 'down' || (facts.onDemand !== true && parentsByActor[actor] === undefined))
  )

/** A machine on which nothing runs counts as one problem. */
export function componentProblems(components: readonly ComponentState[]): Problem[] {
  const machines = Map.groupBy(components, component => machineOf(component.address))
  return [...machines].flatMap(([name, onMachine]): Problem[] => {
    if (name === 'root' || onMachine.some(({ state }) => state === 'running'))
      return onMachine.flatMap(component => problemsWith(component, onMachine))
    const state = onMachine.some(isUp) ? 'paused' : 'down'
    const canResume = onMachine.some(component => component.state !== 'down')
    return [
      {
        kind: 'component',
        subject: name,
        level: 'bad',
        text: `${name} is ${state}`,
        ...(canResume && { resume: name })
      }
    ]
  })
}

const stateDescriptions = {
  paused: 'is paused',
  down: 'is down',
  held: 'is held down',
  'given up': 'crashed too often and is no longer restarted'
} as const

function problemsWith(
  { address, actor, state, facts }: ComponentState,
  neighbours: readonly ComponentState[]
): Problem[] {
  const { alarms = '', problem = '', down = '', ready } = facts
  if (
    state === 'paused' &&
    neighbours.some(other => parentsByActor[actor]?.includes(other.actor) && other.state === 'paused')
  )
    return []
  const createProblem = (level: Problem['level'], text: string, subject = address): Problem => ({
    kind: 'component',
    subject,
    level,
    text: `${subject}${text}`
  })
  if (state !== 'running')
    return [{ ...createProblem('bad', ` ${stateDescriptions[state]}`), ...(state !== 'down' && { resume: address }) }]
  const missingChildren = String(down)
    .split(' ')
    .filter(child => child !== '' && !neighbours.some(other => other.address === child))
  return [
    ...(alarms === '' ? [] : [createProblem('bad', ` has raised the alarm ${alarms}`)]),
    ...(problem === '' ? [] : [createProblem('bad', `: ${problem}`)]),
    ...(problem === '' && ready === false ? [createProblem('waiting', ' is not ready')] : []),
    ...missingChildren.map(child => ({ ...createProblem('bad', ' is down', child), resume: child }))
  ]
}

export function missingLeaderProblems(components: readonly ComponentState[], actorName: string): Problem[] {
  const replicas = components.filter(({ actor }) => actor === actorName)
  const hasLeader = replicas.some(
    ({ address, state, facts }) =>
      state === 'running' &&
      (facts.role === 'leader' || facts.leader === true || isHeldByOtherMember(facts.holder, address))
  )
  if (replicas.length === 0 || hasLeader) return []
  const holder = replicas.find(({ state, facts }) => state === 'running' && facts.waitsFor !== undefined)?.facts
    .waitsFor
  const detail =
    holder === undefined ? {} : { detail: `${holder} still holds the Lease; a new leader follows when it expires` }
  return [{ kind: 'leader', subject: actorName, level: 'waiting', text: `${actorName} has no leader`, ...detail }]
}

export function rivalLeaderProblems(components: readonly ComponentState[], actorName: string): Problem[] {
  const { elected, acting } = leadershipOf(components.filter(({ actor }) => actor === actorName))
  if (acting.length < 2) return []
  const text = `${actorName} has ${acting.length} leaders: ${acting.map(machineOf).join(' and ')}`
  const detail = `${elected} took the Lease last; an earlier leader works until its renew deadline has passed`
  return [{ kind: 'leader', subject: actorName, level: 'waiting', text, detail }]
}

/**
 * Returns why no store member can reach a majority. It returns undefined if one can, or if there is no store. `cuts`
 * holds the cut links as `from>to`.
 */
export function quorumLoss(components: readonly ComponentState[], cuts: readonly string[]): string | undefined {
  const voters = components.filter(({ actor, facts }) => actor === 'store' && facts.role !== 'learner')
  const activeVoters = voters
    .filter(({ state, facts }) => state === 'running' && facts.role !== 'rejoining')
    .map(voter => machineOf(voter.address))
  const majority = (voters.length >> 1) + 1
  const reachableFrom = (machine: string): string[] =>
    activeVoters.filter(other => !cuts.includes(`${machine}>${other}`) && !cuts.includes(`${other}>${machine}`))
  if (voters.length === 0 || activeVoters.some(machine => reachableFrom(machine).length >= majority)) return undefined
  if (activeVoters.length >= majority) return `no ${majority} of its ${voters.length} members can reach each other`
  return voters.length === 1
    ? 'its only member cannot vote'
    : `${activeVoters.length} of its ${voters.length} members can vote`
}
