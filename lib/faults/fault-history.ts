// Records in the cluster's history when each fault begins and ends, and what it affects in between. A fault or a heal
// is recorded before it has any effect.

import type { LinkCondition } from '../runtime/actor/index.js'
import type { ActionEntry, FaultEffect, FaultEntry, FaultStrength } from '../runtime/trace/index.js'
import { faultKindOf } from './catalogue.js'
import { emptyConditions, type FaultConditions } from './combined-fault-effects.js'
import type { AffectedTargets } from './fault-kind-definition.js'
import type { ActiveFault } from './fault-set.js'
import { type FaultRecord, faultRecordOf } from './fault-status-record.js'
import type { HostAction } from './injector-backend-interface.js'
import { serviceKeyOf } from './targets/services.js'
import type { ComponentInfo } from './targets/topology.js'

/** A fault on more links than this is recorded by its first side, as if that were cut off from all machines. */
const linksMax = 200
const targetsMax = 1_000
export const recordedPodsMax = 50

export interface FaultStart {
  readonly actions: readonly HostAction[]
  readonly staysActive: boolean
  /** The addresses of the actors that the fault kills without keeping them down. */
  readonly killed: readonly string[]
  readonly components: readonly ComponentInfo[]
}

export class FaultHistory {
  readonly #record: (entry: FaultEntry | ActionEntry) => void
  readonly #recorded = new Map<ActiveFault, { readonly entry: FaultEntry; readonly hit: AffectedTargets }>()
  readonly #expired = new WeakSet<ActiveFault>()

  constructor(record: (entry: FaultEntry | ActionEntry) => void) {
    this.#record = record
  }

  begin(active: ActiveFault, { actions, killed, staysActive, components }: FaultStart): void {
    const { id, fault, hit } = active
    const targets = [...new Set([...targetsOf(hit), ...killed, ...killedPodsOf(actions)])].slice(0, targetsMax)
    const { sentence: text, targets: names } = faultRecordOf(active)
    const conditions = conditionsOf(active)
    const entry: FaultEntry = {
      type: 'fault',
      phase: 'began',
      id,
      action: fault.action,
      text,
      effect: effectOf(conditions, actions),
      targets,
      selectors: fault.targets,
      pods: podsOf(hit),
      isInstant: staysActive ? undefined : true,
      strength: strengthOf(conditions),
      leaders: leadersAmong(components, new Set(names))
    }
    this.#recorded.set(active, { entry, hit })
    this.#record(entry)
  }

  heal({ id, fault, sentence, targets }: FaultRecord): void {
    this.#record({ type: 'action', id, action: fault.action, text: sentence, targets: targets.slice(0, targetsMax) })
  }

  /** A fault that failed before it began has no entry. */
  fail(active: ActiveFault, failure: string): void {
    const recorded = this.#recorded.get(active)
    if (recorded === undefined) return
    const { id, action, text } = recorded.entry
    this.#record({ type: 'action', id, action, text, targets: [], failure })
  }

  /** Call this before a fault is ended because its time is up. */
  expire(active: ActiveFault): void {
    this.#expired.add(active)
  }

  /** Records the faults that have ended or have other targets since the last call. */
  update(isActive: (active: ActiveFault) => boolean): void {
    for (const [active, { entry, hit }] of this.#recorded) {
      if (!isActive(active)) {
        this.#recorded.delete(active)
        const isExpired = this.#expired.has(active) || undefined
        this.#record({ ...entry, phase: 'ended', targets: [], selectors: undefined, pods: undefined, isExpired })
      } else if (active.hit !== hit) {
        this.#recorded.set(active, { entry, hit: active.hit })
        this.#record({
          ...entry,
          phase: 'changed',
          effect: effectOf(conditionsOf(active), []),
          pods: podsOf(active.hit),
          targets: targetsOf(active.hit).slice(0, targetsMax)
        })
      }
    }
  }
}

function leadersAmong(components: readonly ComponentInfo[], names: ReadonlySet<string>): string[] | undefined {
  const leaders = components.filter(({ leads, manager }) => leads === true && manager === undefined)
  const isNamed = (address: string): boolean => names.has(address) || names.has(address.slice(0, address.indexOf('/')))
  const named = leaders.map(({ address }) => address).filter(isNamed)
  return named.length === 0 ? undefined : named
}

const killedPodsOf = (actions: readonly HostAction[]): string[] =>
  actions.flatMap(action => (action.act === 'run' ? (action.killedPod ?? []) : []))

function targetsOf({ parts, machines, held, ways, sides, service }: AffectedTargets): string[] {
  if (service !== undefined) return [serviceKeyOf(service)]
  if (ways.length > 0) return ways.length <= linksMax ? [...ways] : sides[0].map(machine => `${machine}>*`)
  const names = new Set([...parts.map(({ name }) => name), ...machines])
  const uncovered = held.filter(({ address }) => !names.has(address.slice(0, address.indexOf('/'))))
  return [...new Set([...names, ...uncovered.map(({ address }) => address)])]
}

const podsOf = ({ pods }: AffectedTargets): string[] | undefined =>
  pods.length === 0
    ? undefined
    : pods.slice(0, recordedPodsMax).map(({ namespace, name }) => `Pod/${namespace}/${name}`)

function conditionsOf(active: ActiveFault): FaultConditions {
  const conditions = emptyConditions()
  faultKindOf(active.fault).addConditions?.(conditions, active)
  return conditions
}

const linksOf = ({ links, traffic }: FaultConditions): LinkCondition[] => [
  ...Object.values(links),
  ...traffic.map(({ condition }) => condition)
]

/** One fault gives all of its targets the same condition. */
function strengthOf(conditions: FaultConditions): FaultStrength | undefined {
  const [link] = linksOf(conditions)
  const [disk] = Object.values(conditions.disks)
  const [clock] = Object.values(conditions.clocks)
  if (link !== undefined)
    return { delayMs: (link.delayMs ?? 0) + (link.jitterMs ?? 0), failShare: link.loss ?? 0, rate: 1 }
  if (disk !== undefined)
    return { delayMs: disk.delayMs ?? 0, failShare: disk.isFull === true ? 1 : (disk.failShare ?? 0), rate: 1 }
  if (clock === undefined) return undefined
  const [jumpMs = 0] = Object.values(clock.jumps ?? {})
  return { delayMs: jumpMs, failShare: 0, rate: clock.rate ?? 1, offsetMs: clock.skewMs ?? jumpMs }
}

function effectOf(conditions: FaultConditions, actions: readonly HostAction[]): FaultEffect {
  const parts = Object.values(conditions.parts)
  const links = linksOf(conditions)
  const podEffects = conditions.pods.map(({ effect }) => effect)
  if (parts.some(({ isDown }) => isDown) || actions.some(({ act }) => act === 'kill' || act === 'stop')) return 'down'
  if (podEffects.includes('crash') || killedPodsOf(actions).length > 0) return 'down'
  if (podEffects.includes('pause') || parts.some(({ isPaused }) => isPaused)) return 'paused'
  if (links.length > 0) return links.some(({ cut }) => cut) ? 'cut' : 'degraded'
  if (Object.keys(conditions.clocks).length > 0) return 'clock'
  if (Object.keys(conditions.disks).length > 0) return 'disk'
  return conditions.api.length > 0 ? 'api' : 'other'
}
