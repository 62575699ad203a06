// Decides which actors get a lane in the diagram. The order of lanes depends only on their names, so it is stable over time.
//
// If space is short, the quietest actors of each machine share a lane, and then the quietest lanes are merged. Actors of a kind that
// outnumbers the lanes, such as a thousand kubelets, always share one lane, except for any that are much busier than the rest.

import { addTo } from '../../../runtime/std/index.js'
import { actorIn, byNumber, isOutside, machineOf } from '../naming.js'

export interface Lane {
  /** An actor's address, a machine, or `othersKey`. */
  readonly key: string
  readonly machine: string
  /** The actors in this lane. Several actors can share one. */
  readonly actors: readonly string[]
}

export const othersKey = 'others'

/** The number of messages that each actor sent or received. */
export type Talk = ReadonlyMap<string, number>

/** The actors in `kept` always get their own lane. `before` holds the keys of the lanes that are currently shown. */
export function lanesOf(talk: Talk, kept: ReadonlySet<string>, lanesMax: number, before: readonly string[] = []): Lane[] {
  const spoken = new Map([...[...kept].map(actor => [actor, 0] as const), ...talk])
  return folded(spoken, kept, lanesMax, new Set(before)).sort(fromTop)
}

// Order -------------------------------------------------------------------------------------------------------

/**
 * Orders the lanes along the path of a request, so that arrows are short: clients and nodes, then the apiserver, its
 * store and the other stores.
 */
const fromTop = (a: Lane, b: Lane): number =>
  machineRank(a.machine) - machineRank(b.machine) || byNumber(a.machine, b.machine) || actorRank(a) - actorRank(b) || byNumber(a.key, b.key)

const machineRank = (machine: string): number =>
  isOutside(machine) ? 0 : machine === othersKey ? 2 : /^(m\d-)?control-\d/.test(machine) ? 3 : 1

const lastActors = ['apiserver:http', 'apiserver', 'store']

const actorRank = ({ key, machine }: Lane): number => (key === machine ? -2 : lastActors.indexOf(actorIn(key)))

// Merging lanes

const standingWorth = 4 // An existing lane is replaced only by an actor with this many times as many messages.

const loudMin = 8 // An actor counts as busy if it has this many times the average traffic of its kind.

/** Returns the actors whose kind outnumbers the lanes, except for a few that are much busier than the rest. */
function crowdIn(spoken: Talk, kept: ReadonlySet<string>, lanesMax: number): Set<string> {
  const kinds = new Map<string, string[]>()
  for (const actor of spoken.keys()) addTo(kinds, actorIn(actor), actor)
  const said = (actor: string): number => spoken.get(actor) ?? 0
  const crowd = new Set<string>()
  for (const alike of kinds.values()) {
    if (alike.length <= lanesMax) continue
    const average = alike.reduce((sum, actor) => sum + said(actor), 0) / alike.length
    const loud = alike.filter(actor => said(actor) >= average * loudMin)
    const own = new Set([...kept, ...(loud.length <= lanesMax / 2 ? loud : [])])
    for (const actor of alike) if (!own.has(actor)) crowd.add(actor)
  }
  return crowd
}

function folded(spoken: Talk, kept: ReadonlySet<string>, lanesMax: number, stands: ReadonlySet<string>): Lane[] {
  const lanes = new Map<string, Lane>()
  const crowd = crowdIn(spoken, kept, lanesMax)
  const room = crowd.size === 0 ? lanesMax : lanesMax - 1
  for (const actor of [...spoken.keys()].sort())
    if (!crowd.has(actor)) lanes.set(actor, { key: actor, machine: machineOf(actor), actors: [actor] })
  const said = ({ key, actors }: Lane): number =>
    actors.reduce((sum, actor) => sum + (spoken.get(actor) ?? 0), 0) * (stands.has(key) ? standingWorth : 1)
  const quietFirst = (): Lane[] =>
    [...lanes.values()]
      .filter(({ actors }) => !actors.some(actor => kept.has(actor)))
      .sort((a, b) => said(a) - said(b) || (a.key < b.key ? -1 : 1))
  // Merge the least active actors of each machine into one lane. This takes at least two, because moving a single actor saves no space.
  const waiting = new Map<string, Lane>()
  for (const lane of quietFirst()) {
    if (lanes.size <= room) break
    const { machine, key } = lane
    const other = lanes.get(machine) ?? waiting.get(machine)
    if (other === undefined) waiting.set(machine, lane)
    else {
      lanes.delete(other.key)
      lanes.delete(key)
      lanes.set(machine, { key: machine, machine, actors: [...other.actors, ...lane.actors] })
    }
  }
  const quiet = lanes.size <= room ? [] : quietFirst().slice(0, lanes.size - lanesMax + 1)
  for (const { key } of quiet) lanes.delete(key)
  const others = [...crowd, ...quiet.flatMap(({ actors }) => actors)]
  if (others.length > 0) lanes.set(othersKey, { key: othersKey, machine: othersKey, actors: others })
  return [...lanes.values()]
}

/** Returns the label of the "others" lane, such as "997 kubelets". */
export function othersInWords({ actors }: Lane): string {
  const counts = new Map<string, number>()
  for (const actor of actors) counts.set(actorIn(actor), (counts.get(actorIn(actor)) ?? 0) + 1)
  const [name = '', count = 0] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? []
  if (count < actors.length / 2 || count === 1) return 'others'
  return `${count} ${name}s${count === actors.length ? '' : ' and others'}`
}

/** Names the actors that share a machine's lane. Short names come first, because the label may be cut off. */
export const sharersInWords = ({ actors }: Lane): string =>
  actors
    .map(actorIn)
    .sort((a, b) => a.length - b.length || byNumber(a, b))
    .join(', ')
