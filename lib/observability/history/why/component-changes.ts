// Finds what has happened to a machine or an actor, and what keeps it from working now.

import { type ClusterView, findObstacle, type Obstacle } from './availability.js'
import type { ComponentState } from './components.js'
import { type FaultSpan, stops } from './fault-spans.js'
import type { History } from './history.js'
import { changesToExplain, importantChanges } from './importance.js'
import { leaderSubjects, leadershipChangesOf } from './leaders.js'
import { actorOfRecord, type Found } from './lookup.js'
import { actorOf, isController, machineOf, nodeNamed } from './names.js'
import { findOverloads, lastOverloadChangesOf, overloadChangesOf } from './overloads.js'
import { memberChangesOf, removedMembersOf, withoutRemovedMembers } from './store-members.js'
import { findWaiting, type Waiting } from './waiting.js'

type ChainRecord = Found['record']

const isMachine = (name: string): boolean => !name.includes('/')
const byPosition = (a: ChainRecord, b: ChainRecord): number => a.position - b.position

function stopsPartOf(span: FaultSpan, name: string): boolean {
  if (!isMachine(name)) return stops(span, name)
  return span.targets.values().some(target => machineOf(target) === name && stops(span, target))
}

/** A link fault has two ends. It is aimed at the machines that have the most of its links. */
function isAimedAt({ targets }: FaultSpan, machine: string): boolean {
  const linkCounts = new Map<string, number>()
  for (const end of [...targets].flatMap(target => target.split('>')))
    if (end !== '*') linkCounts.set(end, (linkCounts.get(end) ?? 0) + 1)
  return linkCounts.get(machine) === Math.max(...linkCounts.values())
}

/** Returns the faults that stopped a machine or an actor, and its changes of leadership, oldest first. */
export function stopsAndElectionsOf(history: History, name: string): ChainRecord[] {
  const faults = history.faults.all.filter(span => stopsPartOf(span, name)).map(({ fault }) => fault)
  const candidate = isController(name) ? `${machineOf(name)}/controller-manager` : name
  const object = leaderSubjects.get(actorOf(candidate))
  const elections = object === undefined ? [] : leadershipChangesOf(history, object)
  return [...new Set(faults), ...elections.filter(change => actorOfRecord(change) === candidate)].sort(byPosition)
}

const isOrRuns = (name: string, address: string): boolean => address === name || machineOf(address) === name

/** Returns the decisions that added a member to the store or removed it, oldest first. */
function membershipChangesOf(history: History, name: string): ChainRecord[] {
  const changes = memberChangesOf(history).filter(({ address }) => isOrRuns(name, address))
  return changes.map(({ record }) => record)
}

/** For a machine that is a node, this includes the last change of its Node. */
export function lastChangesOfComponent(history: History, name: string): ChainRecord[] {
  const changes = stopsAndElectionsOf(history, name)
  const lastStop = changes.findLast(({ entry }) => entry.type === 'fault')
  const others = [membershipChangesOf(history, name).at(-1), ...lastOverloadChangesOf(history, name)]
  const last = [lastStop, changes.at(-1), ...others].flatMap(change => change ?? [])
  return [...changesToExplain(history, nodeNamed(name)), ...new Set(last)].sort(byPosition)
}

export const allChangesOfComponent = (history: History, name: string): ChainRecord[] =>
  [
    ...importantChanges(history, nodeNamed(name)),
    ...stopsAndElectionsOf(history, name),
    ...membershipChangesOf(history, name),
    ...overloadChangesOf(history, name)
  ].sort(byPosition)

const isGracefulStop = ({ fault }: FaultSpan): boolean => ['stop', 'shutdown'].includes(fault.entry.action)

/** The other components exit almost at once. */
const mayDrain = ({ actor, state }: ComponentState): boolean => actor === 'apiserver' && state === 'running'

function overloadOf(history: History, address: string): Obstacle | undefined {
  const origins = findOverloads(history, address)
  return origins.length === 0 ? undefined : { text: `${address} is still overloaded.`, origins }
}

export function waitingOfComponent(view: ClusterView, name: string): Waiting[] {
  const { history } = view
  const components = withoutRemovedMembers(history, view.components)
  const removed = removedMembersOf(history).find(address => isOrRuns(name, address))
  if (removed !== undefined && !components.some(({ address }) => isOrRuns(name, address)))
    return [{ object: name, text: `${removed} was removed from the store, and does not start again.`, origins: [] }]
  const isNode = history.lastWriteOf(nodeNamed(name)) !== undefined
  const ofNode = isNode ? findWaiting(view, nodeNamed(name)) : []
  const signals = history.faults.active.filter(span => isGracefulStop(span) && stops(span, name))
  if (signals.length > 0 && components.some(component => isOrRuns(name, component.address) && mayDrain(component)))
    return [{ object: name, text: `${name} is shutting down.`, origins: signals.map(({ fault }) => fault) }]
  const stopping = history.faults.active.filter(span => isMachine(name) && stops(span, name))
  if (stopping.length > 0) {
    const state = stopping.some(({ effect }) => effect === 'down') ? 'down' : 'paused'
    const own = { object: name, text: `${name} is ${state}.`, origins: stopping.map(({ fault }) => fault) }
    return [own, ...ofNode.filter(({ component }) => machineOf(component ?? '') !== name)]
  }
  const addresses = isMachine(name)
    ? components
        .filter(({ address }) => machineOf(address) === name && !isController(address))
        .map(({ address }) => address)
    : [name]
  const needed = addresses.some(address => actorOf(address) === 'apiserver') ? [...addresses, 'store'] : addresses
  const own = needed.flatMap(component => {
    const obstacle = findObstacle(view, component, undefined) ?? overloadOf(history, component)
    return obstacle === undefined ? [] : [{ object: name, component, ...obstacle }]
  })
  return [...ofNode, ...own.filter(({ text }) => !ofNode.some(wait => wait.text === text))]
}

/** Returns the active faults on a machine or an actor, whether or not they have had an effect. */
export const activeFaultsOn = ({ faults }: History, name: string): FaultSpan[] =>
  faults.active.filter(span => stopsPartOf(span, name) || span.hits.has(name) || isAimedAt(span, machineOf(name)))
