// An owner, such as a run of an experiment, can end only its own faults. Users can end any fault, so each owner is told
// if someone else has interfered with one of its faults.

import type { Fault } from './catalogue.js'
import type { ActiveFault } from './fault-set.js'
import { formatFault } from './format-fault.js'
import type { HealingPlan } from './healing.js'
import type { HostAction } from './injector-backend-interface.js'

export interface OwnerRecord {
  /** Describes the first time that someone else ended a fault of the owner, or a part of one. */
  readonly interference?: string
}

const ownersMax = 1_000

export class FaultOwners {
  readonly #records = new Map<string, OwnerRecord>()

  /** Returns undefined if the owner has not injected a fault. */
  get(owner: string): OwnerRecord | undefined {
    return this.#records.get(owner)
  }

  add(owner: string): void {
    this.#records.getOrInsert(owner, {})
    const [oldest = ''] = this.#records.keys()
    if (this.#records.size > ownersMax) this.#records.delete(oldest)
  }

  /** Records that `cause`, which `actor` injected, ends these faults or a part of them. */
  recordEnding(faults: readonly ActiveFault[], cause: Fault, actor: string | undefined): void {
    for (const { owner, fault } of faults) {
      if (owner === undefined || owner === actor || this.get(owner)?.interference !== undefined) continue
      this.#records.set(owner, { interference: `\`${formatFault(cause)}\` cut \`${formatFault(fault)}\` short` })
    }
  }
}

/** Returns the faults that an owner may end. Without an owner, these are all faults. */
export const faultsOf = <T extends { readonly owner?: string | undefined }>(
  faults: readonly T[],
  owner: string | undefined
): T[] => faults.filter(fault => owner === undefined || fault.owner === owner)

/** Limits a plan that was made for the faults in `own`, so that it has no effect on any other. */
export function limitPlan(plan: HealingPlan, own: readonly ActiveFault[]): HealingPlan {
  const { remainingOf } = plan
  const releases = own.filter(isHolding).map(({ id }): HostAction => ({ act: 'letGo', rule: id }))
  return {
    ...plan,
    actions: plan.actions.flatMap(action => (action.act === 'letGo' && action.rule === undefined ? releases : action)),
    ...(remainingOf && { remainingOf: active => (own.includes(active) ? remainingOf(active) : active.hit) })
  }
}

/** Returns the faults that a plan ends, narrows or releases. */
export function faultsChangedBy(
  { faultsToEnd, remainingOf, actions }: Pick<HealingPlan, 'faultsToEnd' | 'remainingOf' | 'actions'>,
  faults: readonly ActiveFault[]
): ActiveFault[] {
  const isReleased = (active: ActiveFault): boolean =>
    isHolding(active) && actions.some(action => action.act === 'letGo' && (action.rule ?? active.id) === active.id)
  const isNarrowed = (active: ActiveFault): boolean => remainingOf !== undefined && remainingOf(active) !== active.hit
  return faults.filter(active => faultsToEnd.includes(active) || isNarrowed(active) || isReleased(active))
}

const isHolding = ({ fault }: ActiveFault): boolean => fault.hold !== undefined || fault.watch === 'hold'
