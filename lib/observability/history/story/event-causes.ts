// Finds the entries of the cluster's history that record an event of the story, and with them its causes. An event that
// no entry records has no cause here: nothing is inferred from what merely happened before it.

import type { ActionRecord, ActorRecord } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import {
  type ChainRecord,
  type Change,
  type ComponentState,
  componentsInTrace,
  type History,
  isWrite,
  type Step,
  stepsLeadingTo,
  stops
} from '../why/index.js'
import { isRemovalReason } from './leaders.js'
import type { StoryEvent } from './notable-changes.js'

/** An actor records a decision and publishes its new state in one turn, in either order. */
const turnUsMax = 50_000
/** An action has the time at which its fault was requested. The entry follows when the targets have been found. */
const actionSkewUsMax = 5_000_000
const allTime = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY, position: Number.POSITIVE_INFINITY }

/**
 * Returns the components that the actor records of a trace end with, without those that were removed from the cluster.
 */
export function componentsOf(records: Iterable<ActorRecord>): ComponentState[] {
  const latest = new Map([...records].map(record => [record.address, record]))
  return componentsInTrace([...latest.values()].filter(({ reason }) => !isRemovalReason(reason)))
}

export const componentsAt = (history: ClusterHistory, us: number): ComponentState[] =>
  componentsOf(history.actorsAt(us))

/** Returns the entries that record these events, with everything that led to them. */
export function stepsBehind(history: ClusterHistory, events: readonly StoryEvent[]): Step[] {
  const [first] = events
  if (first === undefined) return []
  const causes = history.causes.at()
  const records = events.flatMap(event => findRecord(history, causes, event) ?? [])
  return stepsLeadingTo(causes, records, componentsAt(history, first.atUs))
}

function findRecord(history: ClusterHistory, causes: History, event: StoryEvent): ChainRecord | undefined {
  if ('revision' in event) return causes.write(event.revision)
  if (event.what === 'deed') return findFault(causes, event)
  if (!('address' in event)) return undefined
  const { what, address, atUs } = event
  const states = history.actorStates(address)
  const isExit = what === 'died' || (what === 'deposed' && event.hasExited)
  if (isExit) return findStoppingFault(causes, states, atUs, 'down') ?? findLeadershipChange(causes, address, atUs)
  if (what === 'paused') return findStoppingFault(causes, states, atUs, 'paused')
  if (what === 'leads') return findLeadershipChange(causes, address, atUs) ?? findTakeover(causes, address, atUs)
  if (what === 'deposed' || (what === 'orphaned' && event.wasLeader)) return findLeadershipChange(causes, address, atUs)
  return undefined
}

/** Returns the start of the fault that an action injected. */
export function findFault(causes: History, { atUs, text }: ActionRecord): ChainRecord | undefined {
  const faults = causes.faults.during(allTime).map(({ fault }) => fault)
  const alike = faults.filter(({ entry }) => entry.text === text)
  return nearest(alike, atUs, actionSkewUsMax)
}

/** Returns the fault that names the actor as its target, and that began since the actor last started to run. */
function findStoppingFault(
  causes: History,
  states: readonly ActorRecord[],
  atUs: number,
  effect: 'down' | 'paused'
): ChainRecord | undefined {
  const earlier = states.filter(record => record.atUs < atUs)
  const start = earlier[earlier.findLastIndex(({ state }) => state === 'down' || state === effect) + 1]
  if (start === undefined) return undefined
  const spans = causes.faults.during(allTime).filter(span => span.effect === effect && stops(span, start.address))
  return spans.find(({ fault }) => fault.atUs >= start.atUs && fault.atUs <= atUs)?.fault
}

const isLease = (object: string): boolean =>
  object.startsWith('Lease.coordination.k8s.io') && !object.includes('/kube-node-lease/')

/** Returns the changes of the objects under which elections are recorded. */
function electionChanges(causes: History): Change[] {
  const objects = [...causes.objects()].filter(object => object.startsWith('store') || isLease(object))
  return objects.flatMap(object => causes.changesOf(object))
}

/** Returns the decision about its leadership that an actor took in the turn in which its state changed. */
function findLeadershipChange(causes: History, address: string, atUs: number): ChainRecord | undefined {
  const decisions = electionChanges(causes).filter(change => !isWrite(change) && change.address === address)
  return nearest(decisions, atUs, turnUsMax)
}

/** Returns the write by which an actor last took a Lease. */
function findTakeover(causes: History, address: string, atUs: number): ChainRecord | undefined {
  const isTakeover = (change: Change): boolean =>
    isWrite(change) &&
    change.entry.from === address &&
    change.entry.changes.length > 0 &&
    change.entry.state?.holder !== undefined
  return electionChanges(causes).findLast(change => change.atUs <= atUs && isTakeover(change))
}

function nearest(records: readonly ChainRecord[], atUs: number, withinUs: number): ChainRecord | undefined {
  const distanceOf = (record: ChainRecord): number => Math.abs(record.atUs - atUs)
  const near = records.filter(record => distanceOf(record) <= withinUs)
  return near.sort((a, b) => distanceOf(a) - distanceOf(b))[0]
}
