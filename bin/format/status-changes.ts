// Describes the differences between two snapshots of a cluster's status. Anything that began and ended between them is
// missed.

import type { ActorLine, ClusterStatus, ClusterStatusReport, Problem } from '../../lib/kubernetes/health/index.js'
import { describeLinks, foldOverloadedPods, linkPhrases } from '../../lib/kubernetes/health/index.js'
import { machineOf } from '../../lib/runtime/actor/index.js'
import { toPrintableLine } from '../../lib/runtime/std/index.js'

const machineStateTexts = { up: 'is running again', paused: 'is paused', down: 'is down' } as const
const transientActors = new Set(['controller', 'container', 'containers', 'shim', 'runc'])
const stateOf = ({ state, ready }: ActorLine): string =>
  state === 'running' && ready === false ? 'is not ready' : `is ${state}`

export function changesBetween(before: ClusterStatusReport, after: ClusterStatusReport): string[] {
  const componentChanges = componentsBetween(before, after)
  return [
    ...faultsBetween(before, after),
    ...componentChanges,
    ...problemsBetween(before.problems, after.problems, componentChanges)
  ]
}

function faultsBetween({ faults: previous = [] }: ClusterStatus, { faults: current = [] }: ClusterStatus): string[] {
  const without = (faults: typeof current, others: typeof current): typeof current =>
    faults.filter(({ id }) => !others.some(other => other.id === id))
  const ended = without(previous, current).map(({ id }) => `fault ${id} has ended`)
  return [...ended, ...without(current, previous).map(({ id, text }) => toPrintableLine(`fault ${id}: ${text}`))]
}

/** Lists new and resolved problems, except those that the component changes already cover. */
function problemsBetween(before: readonly Problem[], after: readonly Problem[], reported: readonly string[]): string[] {
  const subjects = new Set([...reported.map(line => line.split(' ', 1)[0]), 'store', 'controller-manager', 'scheduler'])
  const isUnreported = ({ subject, text }: Problem): boolean =>
    !subjects.has(subject) && !text.includes(' cut off from ')
  const [previousTexts, currentSubjects] = [
    new Set(before.map(({ text }) => text)),
    new Set(after.map(({ subject }) => subject))
  ]
  // While the API is down, a problem can disappear from the list without being resolved.
  const isApiUp = !currentSubjects.has('api')
  const begun = after.filter(problem => isUnreported(problem) && !previousTexts.has(problem.text))
  const resolved = before.filter(problem => isUnreported(problem) && isApiUp && !currentSubjects.has(problem.subject))
  return [
    ...foldOverloadedPods(begun).map(describeProblem),
    ...foldOverloadedPods(resolved).map(({ text }) => `resolved: ${text}`)
  ].map(toPrintableLine)
}

/** The first sentence of an overload's detail has its numbers. */
const describeProblem = ({ kind, text, detail = '' }: Problem): string =>
  kind === 'overloaded-pod' ? `${text}. ${detail.split('. ')[0]}` : text

function componentsBetween(before: ClusterStatus, after: ClusterStatus): string[] {
  const [states, currentNames] = [
    new Map(before.machines.map(({ name, state }) => [name, state])),
    new Set(after.machines.map(({ name }) => name))
  ]
  const machines = after.machines.flatMap(({ name, state }) => {
    const previous = states.get(name)
    return previous === state
      ? []
      : [previous === undefined ? `${name} was added` : `${name} ${machineStateTexts[state]}`]
  })
  const removed = before.machines.filter(({ name }) => !currentNames.has(name)).map(({ name }) => `${name} was removed`)
  const reported = new Set(
    after.machines.filter(({ name, state }) => states.get(name) !== state).map(({ name }) => name)
  )
  return [
    ...machines,
    ...removed,
    ...actorsBetween(before, after, reported),
    ...leadersBetween(before, after),
    ...cutsBetween(before, after),
    ...containerCountsBetween(before, after)
  ]
}

/** Skips the actors of a machine whose own change is already reported. */
function actorsBetween(before: ClusterStatus, after: ClusterStatus, reported: ReadonlySet<string>): string[] {
  const old = new Map(before.actors.map(actor => [actor.address, actor]))
  return after.actors.flatMap(actor => {
    const previous = old.get(actor.address)
    if (previous === undefined || transientActors.has(actor.actor) || reported.has(machineOf(actor.address))) return []
    const hasRestarted = actor.restarts > previous.restarts && actor.state === 'running'
    if (hasRestarted) return [`${actor.address} restarted`]
    const current = stateOf(actor)
    if (current === stateOf(previous)) return []
    return [
      `${actor.address} ${current === 'is running' ? (previous.ready === false ? 'is ready' : previous.state === 'paused' ? 'resumed' : 'started') : current}`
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
  const machines = after.machines.map(({ name }) => name)
  const added = describeLinks(machines, linksOnlyIn(after, before), linkPhrases.cut)
  const healed = describeLinks(machines, linksOnlyIn(before, after), linkPhrases.healed)
  return [...added, ...healed.map(line => `${line} again`)]
}

function linksOnlyIn({ cuts }: ClusterStatus, other: ClusterStatus): string[] {
  const otherCuts = new Set(other.cuts)
  return cuts.filter(link => !otherCuts.has(link))
}

/** Containers start and stop routinely, so only their count per machine is reported. */
function containerCountsBetween(before: ClusterStatus, after: ClusterStatus): string[] {
  const [countsBefore, countsAfter] = [containersOf(before), containersOf(after)]
  return after.machines.flatMap(({ name }) => {
    const [previous, current] = [countsBefore.get(name) ?? 0, countsAfter.get(name) ?? 0]
    return previous === current
      ? []
      : [`${name} runs ${current} container${current === 1 ? '' : 's'} (was ${previous})`]
  })
}

function containersOf({ actors }: ClusterStatus): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { address, actor } of actors)
    if (actor === 'container') counts.set(machineOf(address), (counts.get(machineOf(address)) ?? 0) + 1)
  return counts
}
