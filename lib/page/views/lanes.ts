// Lanes: which actors have a line in the diagram, and in which order.
//
// Actors of a machine stand together, and whoever talks much with somebody stands near them. Where there is no room for all, the quietest of each
// machine share a line, and if that is not enough, the quietest lines of all share one. So do those of whom there are more than lines, such as a
// thousand kubelets, but for who says much more than they: a few of them would stand for nothing. An order that stands is kept: who comes later is fitted in.

import { addTo } from '../../runtime/std/index.js'
import { actorIn, machineOf } from './naming.js'

export interface Lane {
  /** An actor's address, a machine, or `othersKey`. */
  readonly key: string
  readonly machine: string
  /** More than one: they share it. */
  readonly actors: readonly string[]
}

export const othersKey = 'others'

/** How often two actors spoke to each other: `a b`, in the order of the alphabet. */
export type Talk = ReadonlyMap<string, number>

export const pairOf = (a: string, b: string): string => (a < b ? `${a} ${b}` : `${b} ${a}`)

/** `kept`: who has a line of its own whatever it says. `before`: the keys of the lines that stand, from the top. */
export function lanesOf(talk: Talk, kept: ReadonlySet<string>, lanesMax: number, before: readonly string[] = []): Lane[] {
  const spoken = new Map<string, number>([...kept].map(actor => [actor, 0]))
  for (const [pair, count] of talk) for (const actor of pair.split(' ')) spoken.set(actor, (spoken.get(actor) ?? 0) + count)
  const stands = new Set(before)
  const lanes = folded(spoken, kept, lanesMax, stands)
  const laneOf = new Map(lanes.flatMap(lane => lane.actors.map(actor => [actor, lane.key] as const)))
  return ordered(lanes, ties(talk, laneOf), before)
}

// Folding -----------------------------------------------------------------------------------------------------

type Counts = ReadonlyMap<string, number>

const standingWorth = 4 // Who has a line gives way only to somebody who speaks so many times as much.

const loudMin = 8 // Times as much as those of its kind on average.

/** Of whom there are more than lines, without those few that say much more than the others: many of these come and go. */
function crowdIn(spoken: Counts, kept: ReadonlySet<string>, lanesMax: number): Set<string> {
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

function folded(spoken: Counts, kept: ReadonlySet<string>, lanesMax: number, stands: ReadonlySet<string>): Lane[] {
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
  // The quietest of a machine share one line; one alone saves nothing.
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

function byMachine(lanes: readonly Lane[]): Lane[][] {
  const blocks = new Map<string, Lane[]>()
  for (const lane of lanes) addTo(blocks, lane.machine, lane)
  return [...blocks.values()]
}

/** Who shares the line of all others: `997 kubelets`. */
export function othersInWords({ actors }: Lane): string {
  const counts = new Map<string, number>()
  for (const actor of actors) counts.set(actorIn(actor), (counts.get(actorIn(actor)) ?? 0) + 1)
  const [name = '', count = 0] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? []
  if (count < actors.length / 2 || count === 1) return 'others'
  return `${count} ${name}s${count === actors.length ? '' : ' and others'}`
}

// Order -------------------------------------------------------------------------------------------------------

type Ties = ReadonlyMap<string, ReadonlyMap<string, number>>

/** Between lines. Who speaks a hundred times as often is not a hundred times as near. */
function ties(talk: Talk, laneOf: ReadonlyMap<string, string>): Ties {
  const all = new Map<string, Map<string, number>>()
  const add = (a: string, b: string, strength: number): void => {
    const own = all.get(a) ?? new Map<string, number>()
    all.set(a, own.set(b, (own.get(b) ?? 0) + strength))
  }
  for (const [pair, count] of talk) {
    const [a, b] = pair.split(' ').map(actor => laneOf.get(actor)) as [string, string]
    if (a === b) continue
    add(a, b, Math.sqrt(count))
    add(b, a, Math.sqrt(count))
  }
  return all
}

/** How far all are from those with whom they talk. */
function distance(order: readonly Lane[], near: Ties): number {
  const at = new Map(order.map(({ key }, place) => [key, place]))
  let sum = 0
  for (const [key, others] of near)
    for (const [other, strength] of others) sum += strength * Math.abs((at.get(key) as number) - (at.get(other) as number))
  return sum
}

function ordered(lanes: readonly Lane[], near: Ties, before: readonly string[]): Lane[] {
  const byKey = new Map(lanes.map(lane => [lane.key, lane]))
  const standing = before.flatMap(key => byKey.get(key) ?? [])
  const known = new Set(standing)
  const blocks = byMachine(standing)
  for (const lane of lanes) {
    if (known.has(lane)) continue
    const own = blocks.find(([first]) => first?.machine === lane.machine)
    if (own !== undefined) own.push(lane)
    else blocks.push([lane])
  }
  // Only what is new looks for its place, unless nothing stands yet.
  const isFree = (block: readonly Lane[]): boolean => !block.some(lane => known.has(lane))
  return settle(blocks, near, isFree, lane => !known.has(lane)).flat()
}

const roundsMax = 4
const gainMin = 0.99 // Who is no nearer elsewhere stays in the order of names.

/** Each block, and each line within its block, goes where it is nearest to the others, until none wants to move. */
function settle(blocks: Lane[][], near: Ties, isFree: (block: Lane[]) => boolean, isNew: (lane: Lane) => boolean): Lane[][] {
  let order = blocks
  let best = distance(order.flat(), near)
  const consider = (next: Lane[][]): boolean => {
    const far = distance(next.flat(), near)
    if (far >= best * gainMin) return false
    order = next
    best = far
    return true
  }
  for (let round = 0, moved = true; moved && round < roundsMax; round++) {
    moved = false
    for (const block of [...order].filter(isFree)) for (const next of placed(order, block)) if (consider(next)) moved = true
    for (const lane of order.flat().filter(isNew)) {
      const place = order.findIndex(block => block.includes(lane))
      for (const block of placed(order[place] as Lane[], lane)) if (consider(order.with(place, block))) moved = true
    }
  }
  return order
}

/** All ways to put one of them elsewhere. */
function* placed<T>(all: readonly T[], one: T): Generator<T[]> {
  const rest = all.filter(other => other !== one)
  for (let place = 0; place <= rest.length; place++) yield rest.toSpliced(place, 0, one)
}
