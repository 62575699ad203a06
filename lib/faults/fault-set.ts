// FaultSet holds the active faults and computes their conditions. Faults stack: starting or ending one never changes another.

import { type Fault, kindOf } from './catalogue.js'
import { type Conditions, noConditions } from './conditions.js'
import { isEmpty, unitsOf } from './hit.js'
import type { Aimed, Hit } from './kind.js'

export interface InForce extends Aimed {
  readonly fault: Fault
  /** The affected targets. This shrinks when some of them are healed or resumed. */
  hit: Hit
  /** True if the fault keeps components down or paused. `resume` ends such a fault, and a plain `heal` does not. */
  readonly holds: boolean
  /** More warnings are added if traffic that bypasses the fault is discovered later. */
  warnings?: readonly string[]
  readonly sinceMs: number
  untilMs?: number
}

export class FaultSet {
  readonly #faults = new Map<string, InForce>()

  /** All active faults, oldest first. */
  get all(): readonly InForce[] {
    return [...this.#faults.values()]
  }

  get conditions(): Conditions {
    const conditions = noConditions()
    for (const one of this.#faults.values()) kindOf(one.fault).impose?.(conditions, one)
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

  /**
   * Returns the other faults that overlap with this one. They keep one of the same actors down or paused, or are of the
   * same kind and share a link, machine or pod selection.
   */
  beneath(later: InForce): InForce[] {
    const placesOf = ({ hit, holds, fault }: InForce): string[] =>
      holds && hit.selections.length === 0 ? hit.held.map(({ address }) => address) : unitsOf(hit).map(unit => `${fault.action} ${unit}`)
    const places = new Set(placesOf(later))
    return this.all.filter(one => one !== later && placesOf(one).some(place => places.has(place)))
  }

  /**
   * Reduces each fault's targets to the result of `restOf`. Faults that would have no targets left are returned
   * unchanged, and the caller must end them.
   */
  narrow(restOf: (one: InForce) => Hit): InForce[] {
    return this.all.filter(one => {
      const rest = restOf(one)
      if (rest !== one.hit && isEmpty(rest)) return true
      one.hit = rest
      return false
    })
  }
}
