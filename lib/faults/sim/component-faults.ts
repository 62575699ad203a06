// Kills simulated machines, threads and actors, and keeps them down or paused as the conditions require. A supervisor
// restarts a killed actor unless it is held, and a machine takes a while to boot. Meanwhile, requests to it fail at
// once as unreachable, or get no response at all if it has no power.

import { machineOf } from '../../runtime/actor/index.js'
import { powerLostReason, type SimClient, type World } from '../../runtime/sim/index.js'
import {
  addEffect,
  type ComponentConditions,
  type ComponentInfo,
  downtimeMsOf,
  emptyConditions,
  type FaultConditions,
  type HostAction,
  needsRunningTarget,
  noPauses,
  pausesOf,
  supervisorCommands
} from '../index.js'
import { supervisorOf } from './cluster-spec.js'

export type KillAction = Extract<HostAction, { readonly act: 'kill' }>

interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  /** All actors of the target, including those that are down. */
  readonly parts: readonly ComponentInfo[]
  /** The actors that can be kept down. These are the target's components, or a controller that is named directly. */
  readonly holdable: readonly ComponentInfo[]
}

/** With a `machine`, the list may leave out the other nodes. */
type ComponentLister = (machine?: string) => readonly ComponentInfo[]

const machineStartMs = 500
/**
 * A supervisor may start an actor while the command to hold it is in flight, so the host checks again after these
 * delays.
 */
const recheckDelaysMs = [1, 3, 6, 12, 25, 50]

export class SimulatedComponentFaults {
  readonly #world: World
  readonly #client: SimClient
  readonly #listComponents: ComponentLister
  /** The components of each machine that was killed and is starting again. */
  readonly #booting = new Set<readonly ComponentInfo[]>()
  #conditions = emptyConditions()
  #lastSent: ComponentConditions = {} // The conditions that were last sent to the supervisors.
  #pauses = noPauses

  constructor(world: World, client: SimClient, all: ComponentLister) {
    this.#world = world
    this.#client = client
    this.#listComponents = all
  }

  /** An actor that died while paused is reported as paused, because it does not restart until the pause ends. */
  all(machine?: string): readonly ComponentInfo[] {
    return this.#listComponents(machine).map(component => {
      const { isPaused, isDown } = this.#conditions.parts[component.address] ?? {}
      return component.state === 'down' && isPaused === true && isDown !== true
        ? { ...component, state: 'paused' }
        : component
    })
  }

  // Conditions -----------------------------------------------------------------------------------------

  applyConditions(conditions: FaultConditions): void {
    const world = this.#world
    const before = this.#conditions
    this.#conditions = conditions
    if (Object.keys({ ...before.parts, ...conditions.parts }).length === 0) return
    this.#setPauses()
    for (const machine of before.unpowered) if (!conditions.unpowered.includes(machine)) world.restartMachine(machine)
    for (const { address, thread, hasNoPower } of Object.values(before.parts))
      if (hasNoPower === true && conditions.parts[address]?.hasNoPower !== true)
        world.exitNotifier.handlePowerRestored(thread)
    this.#notifySupervisors()
    for (const ms of recheckDelaysMs) world.at(world.nowMs + ms, () => this.#catchLateStarts())
  }

  #notifySupervisors(): void {
    const world = this.#world
    // In the simulator, a paused component can only die by being killed. Its supervisor is told to hold it only then,
    // because an earlier message would change the run that a seed produces.
    const canDeferHold = ({ address, manager, isDown }: ComponentConditions[string]): boolean =>
      isDown !== true && manager === undefined && this.#lastSent[address] === undefined && world.isRunning(address)
    const parts = Object.fromEntries(
      Object.entries(this.#conditions.parts).filter(([, component]) => !canDeferHold(component))
    )
    for (const components of this.#booting) addEffect(parts, components, 'isDown')
    const commands = supervisorCommands(this.#lastSent, parts)
    this.#lastSent = parts
    world.holdTopLevelActors(Object.keys(parts))
    for (const { machine, type, body } of commands)
      if (world.isRunning(supervisorOf(machine))) this.#client.tell(supervisorOf(machine), type, body)
  }

  #catchLateStarts(): void {
    const world = this.#world
    for (const { address, manager, isDown, exitsByItself } of Object.values(this.#conditions.parts))
      if (isDown === true && exitsByItself !== true && manager === undefined && world.isRunning(address))
        world.killActor(address)
    if (this.#pauses.threads.size + this.#pauses.actors.size > 0) this.#setPauses()
  }

  #setPauses(): void {
    const world = this.#world
    const before = this.#pauses
    const { threads, actors } = pausesOf(this.#conditions.parts, this.#listComponents())
    this.#pauses = { threads, actors }
    for (const actor of actors) world.setActorPaused(actor, true)
    for (const thread of threads) world.setThreadPaused(thread, true)
    for (const actor of before.actors) if (!actors.has(actor)) world.setActorPaused(actor, false)
    for (const thread of before.threads) if (!threads.has(thread)) world.setThreadPaused(thread, false)
  }

  // Actions

  /** Whether the target is down only until its supervisor has restarted it. */
  isRestarting(name: string): boolean {
    const { holdable } = this.#resolveTarget(name)
    return holdable.every(({ address, state }) => state === 'down' && this.#conditions.parts[address] === undefined)
  }

  killRejection(action: KillAction): string | undefined {
    const { target: name, power } = action
    const { parts, holdable } = this.#resolveTarget(name)
    if (power && holdable.some(({ manager }) => manager !== undefined))
      return `${name} has no power of its own: cut the power of ${machineOf(name)}`
    const isUp = parts.some(({ state }) => state === 'running' || state === 'paused')
    if (!needsRunningTarget(action) || isUp || this.managerToStart(name) !== undefined) return undefined
    return parts.every(
      ({ state, leads, isElected }) => state === 'not started' && leads === false && isElected === false
    )
      ? `${name} is not running, because its manager is not the leader`
      : `${name} is already down`
  }

  /** For a controller that has not been started yet, returns the manager that can start it now, if any. */
  managerToStart(name: string): string | undefined {
    const all = this.#listComponents(machineOf(name))
    const manager = all.find(
      ({ address, state, leads }) => address === name && state === 'not started' && leads === true
    )?.manager
    const canStart =
      this.#lastSent[name] === undefined && all.some(({ address, state }) => address === manager && state === 'running')
    return canStart ? manager : undefined
  }

  kill(action: KillAction): string {
    const world = this.#world
    const { target: name, power, stayDown } = action
    const { kind, holdable } = this.#resolveTarget(name)
    const isBooting = kind === 'machine' && !power && needsRunningTarget(action)
    if (isBooting) this.#boot(holdable)
    if (kind === 'machine') world.killMachine(name, power)
    else if (kind === 'actor') world.killActor(name)
    else world.killThread(name, power ? powerLostReason : 'killed')
    this.#notifySupervisors()
    // If the machine still has power, bring it back at once, so that requests to it fail as unreachable.
    if (kind === 'machine' && !this.#conditions.unpowered.includes(name)) world.restartMachine(name)
    if (stayDown) return `${name} stays down until you resume it`
    const isPaused = holdable.some(({ address }) => this.#conditions.parts[address]?.isPaused === true)
    if (isPaused && needsRunningTarget(action)) return `the paused actors of ${name} restart when their pause ends`
    const downMs = downtimeMsOf(action)
    return downMs === undefined ? `${name} is restarted by its supervisor` : `${name} restarts in ${downMs / 1000} s`
  }

  /** Returns the addresses of the target's components. */
  componentsIn(name: string): string[] {
    return this.#resolveTarget(name).holdable.map(({ address }) => address)
  }

  #boot(components: readonly ComponentInfo[]): void {
    this.#booting.add(components)
    this.#notifySupervisors()
    this.#world.at(this.#world.nowMs + machineStartMs, () => {
      this.#booting.delete(components)
      this.#notifySupervisors()
    })
  }

  #resolveTarget(name: string): Target {
    const all = this.all(machineOf(name))
    const kind = name === machineOf(name) ? 'machine' : all.some(({ thread }) => thread === name) ? 'thread' : 'actor'
    const parts = all.filter(({ address, thread, manager }) =>
      [machineOf(address), thread, address, manager].includes(name)
    )
    return { kind, parts, holdable: parts.filter(({ address, manager }) => manager === undefined || address === name) }
  }
}
