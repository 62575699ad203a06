// Records in the cluster's history when each fault begins and ends, and what it affects in between. A fault is recorded
// before it has any effect.

import type { FaultEffect, FaultEntry } from '../runtime/trace/index.js'
import { faultKindOf } from './catalogue.js'
import { emptyConditions } from './combined-fault-effects.js'
import type { AffectedTargets } from './fault-kind-definition.js'
import type { ActiveFault } from './fault-set.js'
import { faultRecordOf } from './fault-status-record.js'
import type { HostAction } from './injector-backend-interface.js'

/** A fault on more links than this is recorded by its first side, as if that were cut off from all machines. */
const linksMax = 200
const targetsMax = 1_000

export class FaultHistory {
  readonly #record: (entry: FaultEntry) => void
  readonly #recorded = new Map<ActiveFault, { readonly entry: FaultEntry; readonly hit: AffectedTargets }>()

  constructor(record: (entry: FaultEntry) => void) {
    this.#record = record
  }

  /** `killed` has the addresses of the actors that the fault kills without keeping them down. */
  begin(active: ActiveFault, actions: readonly HostAction[], killed: readonly string[]): void {
    const { id, fault, hit } = active
    const targets = [...new Set([...targetsOf(hit), ...killed, ...killedPodsOf(actions)])].slice(0, targetsMax)
    const text = faultRecordOf(active).sentence
    const entry: FaultEntry = {
      type: 'fault',
      phase: 'began',
      id,
      action: fault.action,
      text,
      effect: effectOf(active, actions),
      targets
    }
    this.#recorded.set(active, { entry, hit })
    this.#record(entry)
  }

  /** Records the faults that have ended or have other targets since the last call. */
  update(isActive: (active: ActiveFault) => boolean): void {
    for (const [active, { entry, hit }] of this.#recorded) {
      if (!isActive(active)) {
        this.#recorded.delete(active)
        this.#record({ ...entry, phase: 'ended', targets: [] })
      } else if (active.hit !== hit) {
        this.#recorded.set(active, { entry, hit: active.hit })
        this.#record({
          ...entry,
          phase: 'changed',
          effect: effectOf(active, []),
          targets: targetsOf(active.hit).slice(0, targetsMax)
        })
      }
    }
  }
}

const killedPodsOf = (actions: readonly HostAction[]): string[] =>
  actions.flatMap(action => (action.act === 'killPod' ? [`pod/${action.pod.namespace}/${action.pod.name}`] : []))

function targetsOf({ parts, machines, held, ways, sides }: AffectedTargets): string[] {
  if (ways.length > 0) return ways.length <= linksMax ? [...ways] : sides[0].map(machine => `${machine}>*`)
  const names = new Set([...parts.map(({ name }) => name), ...machines])
  const uncovered = held.filter(({ address }) => !names.has(address.slice(0, address.indexOf('/'))))
  return [...new Set([...names, ...uncovered.map(({ address }) => address)])]
}

function effectOf(active: ActiveFault, actions: readonly HostAction[]): FaultEffect {
  const conditions = emptyConditions()
  faultKindOf(active.fault).addConditions?.(conditions, active)
  const parts = Object.values(conditions.parts)
  const links = Object.values(conditions.links)
  if (parts.some(({ isDown }) => isDown) || actions.some(({ act }) => act === 'kill' || act === 'stop')) return 'down'
  if (parts.some(({ isPaused }) => isPaused)) return 'paused'
  if (links.length > 0) return links.some(({ cut }) => cut) ? 'cut' : 'degraded'
  if (Object.keys(conditions.clocks).length > 0) return 'clock'
  if (Object.keys(conditions.disks).length > 0) return 'disk'
  return conditions.api.length > 0 ? 'api' : 'other'
}
