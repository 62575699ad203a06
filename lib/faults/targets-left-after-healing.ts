// Computes which targets a fault still affects after some have been healed or resumed. The functions return their input
// unchanged if nothing is removed.

import { machineOf } from '../runtime/actor/index.js'
import { isCoveredBy, type PlacedComponent } from './down-and-paused-actors.js'
import type { AffectedTargets, ComponentTarget } from './fault-kind-definition.js'
import { podKeyOf } from './targets/pods.js'

/** Returns the units that `heal` can remove individually: one-way links, machines and the keys of pod selections. */
export const healableUnitsOf = ({ ways, machines, selections }: AffectedTargets): string[] => [
  ...ways,
  ...machines,
  ...selections.map(podKeyOf)
]

export const hasNoTargets = (hit: AffectedTargets): boolean =>
  healableUnitsOf(hit).length === 0 && hit.held.length === 0 && (hit.clients ?? []).length === 0

export function withoutUnits(hit: AffectedTargets, units: ReadonlySet<string>): AffectedTargets {
  const remains = (unit: string): boolean => !units.has(unit)
  if (healableUnitsOf(hit).every(remains)) return hit
  return {
    ...hit,
    ways: hit.ways.filter(remains),
    machines: hit.machines.filter(remains),
    selections: hit.selections.filter(selection => remains(podKeyOf(selection))),
    pods: hit.pods.filter(pod => remains(podKeyOf(pod)))
  }
}

/**
 * Removes the held actors that belong to the named machines, threads or actors. If only some actors of a target are
 * released, it is replaced by its remaining actors.
 */
export function withoutComponents(
  hit: AffectedTargets,
  names: ReadonlySet<string>,
  canRelease = (_actor: PlacedComponent): boolean => true
): AffectedTargets {
  const isReleased = (actor: PlacedComponent): boolean => isCoveredBy(actor, names) && canRelease(actor)
  const released = hit.held.filter(isReleased)
  const held = hit.held.filter(actor => !isReleased(actor))
  const touched = new Set(released.flatMap(({ address, thread }) => [address, thread, machineOf(address)]))
  const stillHeld = new Set(held.map(({ address }) => machineOf(address)))
  const isNamed = (machine: string): boolean => names.has(machine) || touched.has(machine)
  const machines = hit.machines.filter(machine => stillHeld.has(machine) || !isNamed(machine))
  if (released.length === 0 && machines.length === hit.machines.length) return hit
  const split = new Set(hit.parts.map(({ name }) => name).filter(name => touched.has(name)))
  const rest = held
    .filter(actor => isCoveredBy(actor, split))
    .map(({ address }): ComponentTarget => ({ kind: 'actor', name: address }))
  return { ...hit, held, machines, parts: [...hit.parts.filter(({ name }) => !split.has(name)), ...rest] }
}
