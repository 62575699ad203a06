// FaultSet holds the active faults and computes their conditions. Faults stack: starting or ending one never changes
// another.

import { type Fault, faultKindOf } from './catalogue.js'
import { emptyConditions, type FaultConditions } from './combined-fault-effects.js'
import { addEffect, type PlacedComponent } from './down-and-paused-actors.js'
import type { AffectedTargets, ResolvedFault } from './fault-kind-definition.js'
import type { FaultMiss } from './fault-misses.js'
import { hasNoTargets, healableUnitsOf } from './targets-left-after-healing.js'

export interface ActiveFault extends ResolvedFault {
  readonly fault: Fault
  /** See `fault-owners.ts`. A fault that a user injects by hand has no owner. */
  readonly owner?: string | undefined
  /** The affected targets. This shrinks when some of them are healed or resumed. */
  hit: AffectedTargets
  /** True if the fault keeps components down or paused. `resume` ends such a fault, and a plain `heal` does not. */
  readonly holdsComponents: boolean
  /** More misses are added if traffic that bypasses the fault is discovered later. */
  misses?: readonly FaultMiss[]
  readonly warnings?: readonly string[]
  readonly sinceMs: number
  untilMs?: number
}

export class FaultSet {
  readonly #faults = new Map<string, ActiveFault>()
  /** The components that an operation keeps down. That is no fault, so nobody can heal it. */
  stoppedComponents: readonly PlacedComponent[] = []

  /** All active faults, oldest first. */
  get all(): readonly ActiveFault[] {
    return [...this.#faults.values()]
  }

  get conditions(): FaultConditions {
    const conditions = emptyConditions()
    for (const active of this.#faults.values()) faultKindOf(active.fault).addConditions?.(conditions, active)
    addEffect(conditions.parts, this.stoppedComponents, 'isDown')
    return conditions
  }

  get(id: string): ActiveFault | undefined {
    return this.#faults.get(id)
  }

  has(active: ActiveFault): boolean {
    return this.#faults.get(active.id) === active
  }

  add(active: ActiveFault): void {
    this.#faults.set(active.id, active)
  }

  delete(active: ActiveFault): boolean {
    return this.has(active) && this.#faults.delete(active.id)
  }

  /**
   * Returns the other faults that overlap with this one. They keep one of the same actors down or paused, or are of the
   * same kind and share a link, machine or pod selection.
   */
  overlapping(newer: ActiveFault): ActiveFault[] {
    const keysOf = ({ hit, holdsComponents, fault }: ActiveFault): string[] =>
      holdsComponents && hit.selections.length === 0
        ? hit.held.map(({ address }) => address)
        : healableUnitsOf(hit).map(unit => `${fault.action} ${unit}`)
    const keys = new Set(keysOf(newer))
    return this.all.filter(active => active !== newer && keysOf(active).some(key => keys.has(key)))
  }

  /**
   * Reduces each fault's targets to the result of `remainingOf`. Faults that would have no targets left are returned
   * unchanged, and the caller must end them.
   */
  narrow(remainingOf: (active: ActiveFault) => AffectedTargets): ActiveFault[] {
    return this.all.filter(active => {
      const remaining = remainingOf(active)
      if (remaining !== active.hit && hasNoTargets(remaining)) return true
      active.hit = remaining
      return false
    })
  }
}
