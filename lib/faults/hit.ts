// Computes which targets a fault still affects after some have been healed or resumed. The functions return their input
// unchanged if nothing is removed.

import { machineOf } from '../runtime/actor/index.js'
import type { Hit, NamedPart } from './kind.js'
import { isWithin, type Placed } from './part-conditions.js'
import { keyOf } from './targets/pods.js'

/** Returns the units that `heal` can remove individually: one-way links, machines and the keys of pod selections. */
export const unitsOf = ({ ways, machines, selections }: Hit): string[] => [...ways, ...machines, ...selections.map(keyOf)]

export const isEmpty = (hit: Hit): boolean => unitsOf(hit).length === 0 && hit.held.length === 0

export function withoutUnits(hit: Hit, units: ReadonlySet<string>): Hit {
  const stays = (unit: string): boolean => !units.has(unit)
  if (unitsOf(hit).every(stays)) return hit
  return {
    ...hit,
    ways: hit.ways.filter(stays),
    machines: hit.machines.filter(stays),
    selections: hit.selections.filter(selection => stays(keyOf(selection))),
    pods: hit.pods.filter(pod => stays(keyOf(pod)))
  }
}

/**
 * Removes the held actors that belong to the named machines, threads or actors. If only some actors of a target are
 * released, it is replaced by its remaining actors.
 */
export function withoutParts(hit: Hit, names: ReadonlySet<string>, mayGo = (_actor: Placed): boolean => true): Hit {
  const isFreed = (actor: Placed): boolean => isWithin(actor, names) && mayGo(actor)
  const freed = hit.held.filter(isFreed)
  const held = hit.held.filter(actor => !isFreed(actor))
  const touched = new Set(freed.flatMap(({ address, thread }) => [address, thread, machineOf(address)]))
  const stillHeld = new Set(held.map(({ address }) => machineOf(address)))
  const isNamed = (machine: string): boolean => names.has(machine) || touched.has(machine)
  const machines = hit.machines.filter(machine => stillHeld.has(machine) || !isNamed(machine))
  if (freed.length === 0 && machines.length === hit.machines.length) return hit
  const split = new Set(hit.parts.map(({ name }) => name).filter(name => touched.has(name)))
  const rest = held.filter(actor => isWithin(actor, split)).map(({ address }): NamedPart => ({ kind: 'actor', name: address }))
  return { ...hit, held, machines, parts: [...hit.parts.filter(({ name }) => !split.has(name)), ...rest] }
}
