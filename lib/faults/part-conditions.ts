// Tracks which actors are down or paused, and computes what a host must do to enforce that. A supervisor does not start
// an actor that is down or paused, so a paused actor that is killed stays dead until its pause ends.

import { dnsActor } from '../kubernetes/names/index.js'
import { machineOf } from '../runtime/actor/index.js'
import type { PartInfo } from './targets/topology.js'

/** An actor's address, thread and owner. The condition of a manager or a parent also applies to the actors that it owns. */
export type Placed = Pick<PartInfo, 'address' | 'thread' | 'manager' | 'parent'>

export type PartEffect = 'isDown' | 'hasNoPower' | 'isPaused'

/** The conditions of actors, keyed by address. */
export type PartConditions = Record<string, Placed & { readonly [Effect in PartEffect]?: true }>

/**
 * The actors on `root` supervise the others and are exempt from faults. The DNS server is the exception, because it is
 * an ordinary component.
 */
export const isBreakable = ({ address }: Pick<Placed, 'address'>): boolean => machineOf(address) !== 'root' || address === dnsActor

export const ownerOf = ({ manager, parent }: Placed): string | undefined => manager ?? parent

/** Returns true for a container. It gets a new address when it restarts, so its conditions end when it dies. */
export const isTransient = ({ manager, parent }: Placed): boolean => manager === undefined && parent !== undefined

/** Returns whether `names` includes the actor, its machine, its thread or its owner. */
export const isWithin = (part: Placed, names: ReadonlySet<string>): boolean =>
  [part.address, machineOf(part.address), part.thread, ownerOf(part) ?? ''].some(name => names.has(name))

/** Returns the actors that the names cover, omitting any actor whose owner is also covered. */
export function actorsIn(names: readonly string[], parts: readonly Placed[]): Placed[] {
  const named = new Set(names)
  const within = parts.filter(part => isWithin(part, named))
  const addresses = new Set(within.map(({ address }) => address))
  return within
    .filter(part => !addresses.has(ownerOf(part) ?? ''))
    .map(({ address, thread, manager, parent }) => ({ address, thread, ...(manager && { manager }), ...(parent && { parent }) }))
}

export function addEffect(conditions: PartConditions, actors: readonly Placed[], effect: PartEffect): void {
  for (const actor of actors) conditions[actor.address] = { ...conditions[actor.address], ...actor, [effect]: true }
}

export const hasEffect = (conditions: PartConditions, part: Placed, effect: PartEffect): boolean =>
  conditions[part.address]?.[effect] === true || conditions[ownerOf(part) ?? '']?.[effect] === true

interface Pauses {
  readonly threads: ReadonlySet<string>
  /** The actors that are paused individually, because other actors on their thread keep running. */
  readonly actors: ReadonlySet<string>
}

export const noPauses: Pauses = { threads: new Set(), actors: new Set() }

/**
 * Decides which threads and actors to pause. A thread is paused if all of its actors are. `parts` must include actors
 * that are not running, so that their threads stay able to start them.
 */
export function pausesOf(conditions: PartConditions, parts: readonly Placed[]): Pauses {
  const isPaused = (part: Placed): boolean => hasEffect(conditions, part, 'isPaused')
  const running = new Set(parts.filter(part => !isPaused(part)).map(({ thread }) => thread))
  const paused = parts.filter(isPaused)
  return {
    threads: new Set(paused.map(({ thread }) => thread).filter(thread => !running.has(thread))),
    actors: new Set(paused.filter(({ thread }) => running.has(thread)).map(({ address }) => address))
  }
}

/** A message for the supervisor of a machine (actors/supervisor.ts). */
export interface SupervisorOrder {
  readonly machine: string
  readonly type: 'hold' | 'release'
  readonly body: { readonly addresses: string[]; readonly parent?: string; readonly mayRunOn?: true }
}

/** Returns the messages that move the supervisors from one set of conditions to the next. */
export function supervisorOrders(before: PartConditions, after: PartConditions): SupervisorOrder[] {
  const orders = new Map<string, SupervisorOrder>()
  for (const part of Object.values({ ...before, ...after })) {
    const { address, manager } = part
    const [old, now, machine] = [before[address], after[address], machineOf(address)]
    const isSame = old !== undefined && now !== undefined && old.isDown === now.isDown
    if (isSame || isTransient(part) || !isBreakable(part)) continue
    const type = now === undefined ? 'release' : 'hold'
    // A controller manager stops the controllers that it is told to hold, unless they are only paused.
    const mayRunOn = manager !== undefined && now !== undefined && now.isDown !== true
    const key = `${type} ${manager ?? machine} ${mayRunOn}`
    const order = orders.get(key) ?? {
      machine,
      type,
      body: { addresses: [] as string[], ...(manager && { parent: manager }), ...(mayRunOn && { mayRunOn }) }
    }
    order.body.addresses.push(address)
    orders.set(key, order)
  }
  return [...orders.values()]
}
