// FaultSet: the faults in force, and the conditions that they come to.
//
// Guarantee: a way, a machine or a selection of pods is under at most one fault of each name and aspect: the latest.

import { type Fault, kindOf } from './catalogue.js'
import { type Conditions, noConditions } from './conditions.js'
import type { Aimed, Hit } from './kind.js'
import { keyOf } from './targets/pods.js'

export interface InForce extends Aimed {
  readonly fault: Fault
  /** It shrinks when a part of it is healed, or taken by a later fault. */
  hit: Hit
  /** It has a share in the conditions. Otherwise it is in force for what the host holds. */
  readonly imposes: boolean
  readonly sinceMs: number
  untilMs?: number
}

/** Ways, machines and the keys of selections: what is healed or taken over one by one. */
export const unitsOf = ({ ways, machines, selections }: Hit): string[] => [...ways, ...machines, ...selections.map(keyOf)]

export class FaultSet {
  readonly #faults = new Map<string, InForce>()

  /** The oldest first. */
  get all(): readonly InForce[] {
    return [...this.#faults.values()]
  }

  get conditions(): Conditions {
    const conditions = noConditions()
    for (const one of this.#faults.values()) if (one.imposes) kindOf(one.fault).impose?.(conditions, one)
    return conditions
  }

  get(id: string): InForce | undefined {
    return this.#faults.get(id)
  }

  has(one: InForce): boolean {
    return this.#faults.get(one.id) === one
  }

  add(one: InForce): void {
    this.#faults.set(one.id, one)
  }

  delete(one: InForce): boolean {
    return this.has(one) && this.#faults.delete(one.id)
  }

  /** Takes what that fault hits from the earlier ones of its kind. Returns those of which nothing is left. */
  takeOver(later: InForce): InForce[] {
    const { aspect } = kindOf(later.fault)
    const isAlike = ({ fault, id }: InForce): boolean =>
      fault.action === later.fault.action && aspect?.(fault, id) === aspect?.(later.fault, later.id)
    return later.imposes ? this.spare(new Set(unitsOf(later.hit)), one => one !== later && isAlike(one)) : []
  }

  /** Takes those units out of the conditions. Returns the faults of which nothing is left: they are untouched, and to be ended. */
  spare(units: ReadonlySet<string>, isMeant: (one: InForce) => boolean = () => true): InForce[] {
    const stays = (unit: string): boolean => !units.has(unit)
    return this.all.filter(one => {
      const { hit } = one
      const before = unitsOf(hit)
      if (!one.imposes || !isMeant(one) || before.every(stays)) return false
      if (!before.some(stays)) return true
      const [ways, machines] = [hit.ways.filter(stays), hit.machines.filter(stays)]
      const selections = hit.selections.filter(selection => stays(keyOf(selection)))
      one.hit = { ...hit, ways, machines, selections, pods: hit.pods.filter(pod => stays(keyOf(pod))) }
      return false
    })
  }
}
