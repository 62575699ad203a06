// Decides which actors get a lane in the diagram. The order of lanes depends only on their names, so it is stable over
// time.
//
// If space is short, the quietest actors of each machine share a lane, and then the quietest lanes are merged. Actors
// of a kind that outnumbers the lanes, such as a thousand kubelets, share one lane, except for pinned actors and a few
// that are much busier than the rest.

import { isOfControlMachine } from '../../../../kubernetes/names/index.js'
import { actorNameOf, isOutsideCluster, machineOf } from '../../../../observability/history/story/index.js'
import { compareNatural } from '../formatting.js'

export interface Lane {
  /** An actor's address, a machine, or `othersKey`. */
  readonly key: string
  readonly machine: string
  /** The actors in this lane. Several actors can share one. */
  readonly actors: readonly string[]
}

export const othersKey = 'others'

/** The number of messages that each actor sent or received. */
export type MessageCounts = ReadonlyMap<string, number>

/**
 * The actors in `pinned` always get their own lane. `previousKeys` holds the keys of the lanes that are currently
 * shown.
 */
export function assignLanes(
  messageCounts: MessageCounts,
  pinned: ReadonlySet<string>,
  lanesMax: number,
  previousKeys: readonly string[] = []
): Lane[] {
  const traffic = new Map([...[...pinned].map(actor => [actor, 0] as const), ...messageCounts])
  return mergeLanes(traffic, pinned, lanesMax, new Set(previousKeys)).sort(compareLanes)
}

// Order -------------------------------------------------------------------------------------------------------

/**
 * Orders the lanes along the path of a request, so that arrows are short: clients and nodes, then the apiserver, its
 * store and the other stores.
 */
const compareLanes = (a: Lane, b: Lane): number =>
  machineRank(a.machine) - machineRank(b.machine) ||
  compareNatural(a.machine, b.machine) ||
  actorRank(a) - actorRank(b) ||
  compareNatural(a.key, b.key)

function machineRank(machine: string): number {
  if (isOutsideCluster(machine)) return 0
  if (machine === othersKey) return 2
  return isOfControlMachine(machine) ? 3 : 1
}

const lastActors = ['apiserver:http', 'apiserver', 'store']

const actorRank = ({ key, machine }: Lane): number => (key === machine ? -2 : lastActors.indexOf(actorNameOf(key)))

// Merging lanes

const existingLaneWeight = 4 // An existing lane is replaced only by an actor with this many times as many messages.

const busyFactorMin = 8 // An actor counts as busy if it has this many times the average traffic of its kind.

/**
 * Returns the actors whose kind outnumbers the lanes, except for pinned actors and a few that are much busier than the
 * rest.
 */
function findNumerousActors(traffic: MessageCounts, pinned: ReadonlySet<string>, lanesMax: number): Set<string> {
  const kinds = Map.groupBy(traffic.keys(), actor => actorNameOf(actor))
  const trafficOf = (actor: string): number => traffic.get(actor) ?? 0
  const numerous = new Set<string>()
  for (const sameKind of kinds.values()) {
    if (sameKind.length <= lanesMax) continue
    const average = sameKind.reduce((sum, actor) => sum + trafficOf(actor), 0) / sameKind.length
    const busy = sameKind.filter(actor => trafficOf(actor) >= average * busyFactorMin)
    const withOwnLane = new Set([...pinned, ...(busy.length <= lanesMax / 2 ? busy : [])])
    for (const actor of sameKind) if (!withOwnLane.has(actor)) numerous.add(actor)
  }
  return numerous
}

function mergeLanes(
  traffic: MessageCounts,
  pinned: ReadonlySet<string>,
  lanesMax: number,
  previousKeys: ReadonlySet<string>
): Lane[] {
  const lanes = new Map<string, Lane>()
  const numerous = findNumerousActors(traffic, pinned, lanesMax)
  const capacity = numerous.size === 0 ? lanesMax : lanesMax - 1
  for (const actor of [...traffic.keys()].sort())
    if (!numerous.has(actor)) lanes.set(actor, { key: actor, machine: machineOf(actor), actors: [actor] })
  const trafficOf = ({ key, actors }: Lane): number =>
    actors.reduce((sum, actor) => sum + (traffic.get(actor) ?? 0), 0) * (previousKeys.has(key) ? existingLaneWeight : 1)
  const quietFirst = (): Lane[] =>
    [...lanes.values()]
      .filter(({ actors }) => !actors.some(actor => pinned.has(actor)))
      .sort((a, b) => trafficOf(a) - trafficOf(b) || (a.key < b.key ? -1 : 1))
  // Merge the least active actors of each machine into one lane. This takes at least two, because moving a single actor
  // saves no space.
  const unmerged = new Map<string, Lane>()
  for (const lane of quietFirst()) {
    if (lanes.size <= capacity) break
    const { machine, key } = lane
    const other = lanes.get(machine) ?? unmerged.get(machine)
    if (other === undefined) unmerged.set(machine, lane)
    else {
      lanes.delete(other.key)
      lanes.delete(key)
      lanes.set(machine, { key: machine, machine, actors: [...other.actors, ...lane.actors] })
    }
  }
  const quiet = lanes.size <= capacity ? [] : quietFirst().slice(0, lanes.size - lanesMax + 1)
  for (const { key } of quiet) lanes.delete(key)
  const others = [...numerous, ...quiet.flatMap(({ actors }) => actors)]
  if (others.length > 0) lanes.set(othersKey, { key: othersKey, machine: othersKey, actors: others })
  return [...lanes.values()]
}

/** Returns the label of the "others" lane, such as "997 kubelets". */
export function formatOthersLane({ actors }: Lane): string {
  const counts = new Map<string, number>()
  for (const actor of actors) counts.set(actorNameOf(actor), (counts.get(actorNameOf(actor)) ?? 0) + 1)
  const [name = '', count = 0] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? []
  if (count < actors.length / 2 || count === 1) return 'others'
  return `${count} ${name}s${count === actors.length ? '' : ' and others'}`
}

/** Names the actors that share a machine's lane. Short names come first, because the label may be cut off. */
export const formatSharedLane = ({ actors }: Lane): string =>
  actors
    .map(actorNameOf)
    .sort((a, b) => a.length - b.length || compareNatural(a, b))
    .join(', ')
