// Resolves the targets of a fault in a cluster. The same topology and seed always give the same result.

import { allOthers, machineOf } from '../../runtime/actor/index.js'
import { integerBelow, seededRandom } from '../../runtime/std/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import { type FaultKind, type Hit, noHit } from '../kind.js'
import { namesOf } from '../words.js'
import { linksOf, namesIn, withForeign } from './foreign.js'
import { partsNamed } from './parts.js'
import { isPodKey, keyOf, podsNamed, selectionOf } from './pods.js'
import { isGlob, isLabelTarget, type PodTerm, parseTarget } from './syntax.js'
import type { PodInfo, Topology, Wanted } from './topology.js'

/** The number of one-way links per fault is limited, because all of them are sent to every thread. */
export const waysMax = 100_000

type Aiming = FaultBase & { readonly oneWay?: boolean; readonly stayDown?: boolean }
type Taking = Pick<FaultKind, 'takes' | 'mends' | 'reachesForeign' | 'lasts'>

export const wantedFor = ({ targets }: FaultBase): Wanted => ({
  pods: targets.some(text => parseTarget(text).of === 'pods'),
  zones: targets.some(text => /(^|,)zone\//.test(text)),
  names: namesIn({ targets })
})

/** Throws a `FaultError` if a target cannot be resolved. */
export function aim(kind: Taking, fault: Aiming, own: Topology): Hit {
  if (fault.targets.length === 0) return noHit
  const topology = withForeign(kind, fault, own)
  const machinesAt = (at: number): string[] => atTarget(at, () => machinesNamed(kind, fault, at, topology))
  if (kind.takes === 'link') {
    const sides = fault.targets.map((_, at) => atTarget(at, () => sideNamed(kind, fault, at, topology)))
    const [ones = [], others = []] = sides.map(({ names }) => names)
    return { ...linkBetween(fault, ones, others, topology), pods: [...new Set(sides.flatMap(({ pods }) => pods))] }
  }
  if (kind.takes === 'machine' || kind.takes === 'node') return { ...noHit, machines: machinesAt(0) }
  return atTarget(0, () => {
    const target = parseTarget(fault.targets[0] as string)
    if (target.of === 'pods') return podsHit(kind, fault, target.pods, topology)
    const isMending = kind.mends === true
    const parts = partsNamed(target.names, topology, {
      isForAll: isMending || fault.pick !== undefined,
      takesDown: isMending,
      outlasts: outlasts(kind, fault),
      wantsMachines: false
    })
    return { ...noHit, parts: picked(fault, parts, ({ name }) => name) }
  })
}

/** Runs `read`, and attaches the target's field path to any `FaultError` that has no path. */
export function atTarget<T>(at: number, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof FaultError && error.path.length === 0) Object.assign(error, { path: ['targets', at] })
    throw error
  }
}

function podsHit({ takes }: Taking, fault: Aiming, terms: readonly PodTerm[], topology: Topology): Hit {
  const named = podsNamed(terms, topology, takes === 'future pod' && fault.pick === undefined)
  if (fault.pick === undefined) return { ...noHit, ...named }
  const pods = picked(fault, named.pods, ({ namespace, name }) => `${namespace}/${name}`)
  return { ...noHit, pods, selections: pods.map(selectionOf) }
}

/**
 * Returns whether the fault may still be active when a component that is down restarts. It is false with `pick`, which
 * only chooses among running components.
 */
const outlasts = ({ lasts }: Taking, { forMs, stayDown, pick }: Aiming): boolean =>
  pick === undefined && (lasts === undefined || forMs !== undefined || stayDown === true)

function machinesNamed(kind: Taking, fault: Aiming, at: number, topology: Topology): string[] {
  const { takes, mends } = kind
  const target = parseTarget(fault.targets[at] as string)
  const names = target.of === 'parts' ? target.names : []
  const isMending = mends === true
  const isPicked = at === 0 && fault.pick !== undefined
  const parts = partsNamed(names, topology, {
    isForAll: isMending || isPicked,
    takesDown: isMending,
    outlasts: outlasts(kind, fault),
    wantsMachines: true
  })
  const known = new Map(topology.machines.map(machine => [machine.name, machine]))
  const refusalOf = (name: string): string | undefined => {
    const machine = known.get(name)
    if (machine === undefined) return `${fault.targets[at]} is not on a machine that can fail: ${namesOf([...known.keys()])}`
    if (machine.isGone === true && isPicked) return `${name} was terminated: \`kabuki chaos resume ${name}\` starts a new instance`
    return takes === 'node' && !machine.isNode ? `${name} is not a node: \`kubectl get nodes\` lists them` : undefined
  }
  const found = [...new Set(parts.map(({ name }) => machineOf(name)))]
  const fit = found.filter(name => refusalOf(name) === undefined)
  // A glob skips the machines that the fault cannot target.
  const refusal = fit.length > 0 && names.every(isGlob) ? undefined : found.map(refusalOf).find(one => one !== undefined)
  if (refusal !== undefined) throw new FaultError(refusal)
  return isPicked ? picked(fault, fit, name => name) : fit
}

/** Resolves one side of a link to machine names or pod selection keys. */
function sideNamed(kind: Taking, fault: Aiming, at: number, topology: Topology): { names: string[]; pods: readonly PodInfo[] } {
  const text = fault.targets[at] as string
  const target = parseTarget(text)
  if (target.of === 'parts') return { names: machinesNamed(kind, fault, at, topology), pods: [] }
  if (text.includes('>')) throw new FaultError(`${fault.action} does not support the operator > in a selector: use = or in`)
  const { pods, selections } = at === 0 ? podsHit(kind, fault, target.pods, topology) : podsNamed(target.pods, topology, false)
  if (pods.every(({ hostNetwork }) => hostNetwork === true))
    throw new FaultError(`${text} has hostNetwork, and so no link of its own: name its node`)
  if (selections.every(({ name }) => name !== undefined) && pods.every(({ hasEnded }) => hasEnded === true))
    throw new FaultError(`${text} has terminated, and has no traffic`)
  return { names: selections.map(keyOf), pods }
}

function linkBetween({ oneWay }: Aiming, ones: readonly string[], others: readonly string[], topology: Topology): Hit {
  const { machines } = topology
  const inside = new Set(ones)
  const rest = ones.some(isPodKey) ? [allOthers] : machines.map(({ name }) => name).filter(name => !inside.has(name))
  const ends = others.length > 0 ? others : rest
  const count = ones.length * ends.length * (oneWay === true ? 1 : 2)
  if (count > waysMax)
    throw new FaultError(`this affects ${count} one-way links, and the limit is ${waysMax}: name fewer targets`, ['targets'])
  const links = linksOf(topology, ones, others)
  const ways = ones.flatMap(a =>
    ends.flatMap(b =>
      (a === b && !isLabelTarget(a)) || !links.has(a, b) ? [] : oneWay === true ? [`${a}>${b}`] : [`${a}>${b}`, `${b}>${a}`]
    )
  )
  if (ways.length > 0) return { ...noHit, ways: [...new Set(ways)], sides: [ones, links.others] }
  const why =
    others.length > 0
      ? 'itself'
      : `another machine: ${ones.length === 1 ? 'it is the only one' : 'there is none. Name them twice for the links among them'}`
  throw new FaultError(`${namesOf(ones)} has no link to ${why}`, ['targets'])
}

/**
 * Makes the random choice for `pick`. Candidates are sorted by name, so the order in which a host lists them does not
 * matter. A percentage picks at least one.
 */
function picked<T>({ pick, seed = 0, targets }: FaultBase, all: readonly T[], nameOf: (one: T) => string): T[] {
  if (pick === undefined) return [...all]
  const count = typeof pick === 'number' ? pick : Math.max(1, Math.round((Number.parseFloat(pick) * all.length) / 100))
  if (count > all.length) throw new FaultError(`cannot pick ${count}: ${targets[0]} matches only ${all.length}`, ['pick'])
  const left = all.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  const random = seededRandom(seed)
  const drawn = new Set(Array.from({ length: count }, () => left.splice(integerBelow(random, left.length), 1)[0]))
  return all.filter(one => drawn.has(one))
}
