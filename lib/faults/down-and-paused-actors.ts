// Tracks which actors are down or paused, and computes what a host must do to enforce that. A supervisor does not start
// an actor that is down or paused, so a paused actor that is killed stays dead until its pause ends.

import { dnsActor } from '../kubernetes/names/index.js'
import { machineOf } from '../runtime/actor/index.js'
import type { ComponentInfo } from './targets/topology.js'

/**
 * An actor's address, thread and owner. The condition of a manager or a parent also applies to the actors that it owns.
 */
export type PlacedComponent = Pick<ComponentInfo, 'address' | 'thread' | 'manager' | 'parent'>

/**
 * `exitsByItself` qualifies `isDown`: the actor is not restarted, but it may run until its graceful shutdown has ended.
 */
export type ComponentEffect = 'isDown' | 'exitsByItself' | 'hasNoPower' | 'isPaused'

/** The conditions of actors, keyed by address. */
export type ComponentConditions = Record<string, PlacedComponent & { readonly [Effect in ComponentEffect]?: true }>

/**
 * The actors on `root` supervise the others and are exempt from faults. The DNS server is the exception, because it is
 * an ordinary component.
 */
export const isFaultTarget = ({ address }: Pick<PlacedComponent, 'address'>): boolean =>
  machineOf(address) !== 'root' || address === dnsActor

export const ownerOf = ({ manager, parent }: PlacedComponent): string | undefined => manager ?? parent

/** Returns true for a container. It gets a new address when it restarts, so its conditions end when it dies. */
export const isTransient = ({ manager, parent }: PlacedComponent): boolean =>
  manager === undefined && parent !== undefined

/** Returns whether `names` includes the actor, its machine, its thread or its owner. */
export const isCoveredBy = (component: PlacedComponent, names: ReadonlySet<string>): boolean =>
  [component.address, machineOf(component.address), component.thread, ownerOf(component) ?? ''].some(name =>
    names.has(name)
  )

/** Returns the actors that the names cover, omitting any actor whose owner is also covered. */
export function actorsIn(names: readonly string[], components: readonly PlacedComponent[]): PlacedComponent[] {
  const named = new Set(names)
  const covered = components.filter(component => isCoveredBy(component, named))
  const addresses = new Set(covered.map(({ address }) => address))
  return covered
    .filter(component => !addresses.has(ownerOf(component) ?? ''))
    .map(({ address, thread, manager, parent }) => ({
      address,
      thread,
      ...(manager && { manager }),
      ...(parent && { parent })
    }))
}

export function addEffect(
  conditions: ComponentConditions,
  actors: readonly PlacedComponent[],
  effect: ComponentEffect
): void {
  for (const actor of actors) conditions[actor.address] = { ...conditions[actor.address], ...actor, [effect]: true }
}

export const hasEffect = (
  conditions: ComponentConditions,
  component: PlacedComponent,
  effect: ComponentEffect
): boolean =>
  conditions[component.address]?.[effect] === true || conditions[ownerOf(component) ?? '']?.[effect] === true

interface Pauses {
  readonly threads: ReadonlySet<string>
  /** The actors that are paused individually, because other actors on their thread keep running. */
  readonly actors: ReadonlySet<string>
}

export const noPauses: Pauses = { threads: new Set(), actors: new Set() }

/**
 * Decides which threads and actors to pause. A thread is paused if all of its actors are. `components` must include
 * actors that are not running, so that their threads stay able to start them.
 */
export function pausesOf(conditions: ComponentConditions, components: readonly PlacedComponent[]): Pauses {
  const isPaused = (component: PlacedComponent): boolean => hasEffect(conditions, component, 'isPaused')
  const running = new Set(components.filter(component => !isPaused(component)).map(({ thread }) => thread))
  const paused = components.filter(isPaused)
  return {
    threads: new Set(paused.map(({ thread }) => thread).filter(thread => !running.has(thread))),
    actors: new Set(paused.filter(({ thread }) => running.has(thread)).map(({ address }) => address))
  }
}

/** A message for the supervisor of a machine (actors/supervisor.ts). */
export interface SupervisorCommand {
  readonly machine: string
  readonly type: 'hold' | 'release'
  readonly body: { readonly addresses: string[]; readonly parent?: string; readonly mayRunOn?: true }
}

/** Returns the messages that move the supervisors from one set of conditions to the next. */
export function supervisorCommands(before: ComponentConditions, after: ComponentConditions): SupervisorCommand[] {
  const commands = new Map<string, SupervisorCommand>()
  for (const component of Object.values({ ...before, ...after })) {
    const { address, manager } = component
    const [previous, current, machine] = [before[address], after[address], machineOf(address)]
    const isSame = previous !== undefined && current !== undefined && previous.isDown === current.isDown
    if (isSame || isTransient(component) || !isFaultTarget(component)) continue
    const type = current === undefined ? 'release' : 'hold'
    // A controller manager stops the controllers that it is told to hold, unless they are only paused.
    const mayRunOn = manager !== undefined && current !== undefined && current.isDown !== true
    const key = `${type} ${manager ?? machine} ${mayRunOn}`
    const command = commands.getOrInsertComputed(key, () => ({
      machine,
      type,
      body: { addresses: [] as string[], ...(manager && { parent: manager }), ...(mayRunOn && { mayRunOn }) }
    }))
    command.body.addresses.push(address)
  }
  return [...commands.values()]
}
