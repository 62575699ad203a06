// Describes the differences between two snapshots of a cluster's status. Anything that began and ended between them is missed.

import type { ActorLine, ClusterStatus, JudgedStatus, Problem } from '../../lib/kubernetes/health/index.js'
import { linksInWords } from '../../lib/kubernetes/health/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import { printableLine } from '../../lib/runtime/std/index.js'

const now = { up: 'is running again', paused: 'is paused', down: 'is down' } as const
const comesAndGoes = new Set(['controller', 'container', 'containers', 'runc'])
const stateOf = ({ state, ready }: ActorLine): string => (state === 'running' && ready === false ? 'is not ready' : `is ${state}`)

export function changesBetween(before: JudgedStatus, after: JudgedStatus): string[] {
  const parts = partsBetween(before, after)
  return [...faultsBetween(before, after), ...parts, ...problemsBetween(before.problems, after.problems, parts)]
}

function faultsBetween({ faults: was = [] }: ClusterStatus, { faults: is = [] }: ClusterStatus): string[] {
  const without = (faults: typeof is, others: typeof is): typeof is => faults.filter(({ id }) => !others.some(other => other.id === id))
  const ended = without(was, is).map(({ id }) => `fault ${id} has ended`)
  return [...ended, ...without(is, was).map(({ id, text }) => printableLine(`fault ${id}: ${text}`))]
}

/** Lists new and resolved problems, except those that the component changes already cover. */
function problemsBetween(before: readonly Problem[], after: readonly Problem[], told: readonly string[]): string[] {
  const subjects = new Set([...told.map(line => line.split(' ', 1)[0]), 'store', 'controller-manager', 'scheduler'])
  const isUntold = ({ subject, text }: Problem): boolean => !subjects.has(subject) && !text.includes(' cut off from ')
  const [said, still] = [new Set(before.map(({ text }) => text)), new Set(after.map(({ subject }) => subject))]
  const isSeen = !still.has('api') // While the API is down, a problem can disappear from the list without being resolved.
  return [
    ...after.filter(problem => isUntold(problem) && !said.has(problem.text)).map(({ text }) => text),
    ...before.filter(problem => isUntold(problem) && isSeen && !still.has(problem.subject)).map(({ text }) => `resolved: ${text}`)
  ].map(printableLine)
}

function partsBetween(before: ClusterStatus, after: ClusterStatus): string[] {
  const [states, there] = [
    new Map(before.machines.map(({ name, state }) => [name, state])),
    new Set(after.machines.map(({ name }) => name))
  ]
  const machines = after.machines.flatMap(({ name, state }) => {
    const was = states.get(name)
    return was === state ? [] : [was === undefined ? `${name} was added` : `${name} ${now[state]}`]
  })
  const gone = before.machines.filter(({ name }) => !there.has(name)).map(({ name }) => `${name} was removed`)
  const told = new Set(after.machines.filter(({ name, state }) => states.get(name) !== state).map(({ name }) => name))
  return [
    ...machines,
    ...gone,
    ...actorsBetween(before, after, told),
    ...leadersBetween(before, after),
    ...cutsBetween(before, after),
    ...pods(before, after)
  ]
}

/** Skips the actors of a machine whose own change is already reported. */
function actorsBetween(before: ClusterStatus, after: ClusterStatus, told: ReadonlySet<string>): string[] {
  const old = new Map(before.actors.map(actor => [actor.address, actor]))
  return after.actors.flatMap(actor => {
    const was = old.get(actor.address)
    if (was === undefined || comesAndGoes.has(actor.actor) || told.has(machineOf(actor.address))) return []
    const isStartedAgain = actor.restarts > was.restarts && actor.state === 'running'
    if (isStartedAgain) return [`${actor.address} restarted`]
    const is = stateOf(actor)
    if (is === stateOf(was)) return []
    return [
      `${actor.address} ${is === 'is running' ? (was.ready === false ? 'is ready' : was.state === 'paused' ? 'resumed' : 'started') : is}`
    ]
  })
}

function leadersBetween(before: ClusterStatus, after: ClusterStatus): string[] {
  const components = [...new Set([...Object.keys(before.leaders), ...Object.keys(after.leaders)])]
  return components.flatMap(component => {
    const leader = after.leaders[component]
    if (leader === before.leaders[component]) return []
    if (leader === undefined) return [`${component} has no leader`]
    const term = after.actors.find(({ address }) => address === leader)?.term
    return [`${leader} is the leader${term === undefined ? '' : `, term ${term}`}`]
  })
}

function cutsBetween(before: ClusterStatus, after: ClusterStatus): string[] {
  const [was, is] = [before, after].map(({ machines, cuts }) =>
    linksInWords(
      machines.map(({ name }) => name),
      cuts,
      'cut off from'
    )
  ) as [string[], string[]]
  const healed = was.filter(line => !is.includes(line))
  return [
    ...is.filter(line => !was.includes(line)),
    ...healed.map(line =>
      line
        .replace('is cut off from all others', 'can reach the others again')
        .replace('are cut off from each other', 'can reach each other again')
    )
  ]
}

/** Containers start and stop routinely, so only their count per machine is reported. */
function pods(before: ClusterStatus, after: ClusterStatus): string[] {
  const [had, has] = [containersOf(before), containersOf(after)]
  return after.machines.flatMap(({ name }) => {
    const [was, is] = [had.get(name) ?? 0, has.get(name) ?? 0]
    return was === is ? [] : [`${name} runs ${is} container${is === 1 ? '' : 's'} (was ${was})`]
  })
}

function containersOf({ actors }: ClusterStatus): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { address, actor } of actors)
    if (actor === 'container') counts.set(machineOf(address), (counts.get(machineOf(address)) ?? 0) + 1)
  return counts
}
