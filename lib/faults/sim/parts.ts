// Kills simulated machines, threads and actors, and keeps them down or paused as the conditions require. A supervisor restarts a killed
// actor unless it is held, and a machine takes a while to boot. Meanwhile, requests to it fail at once as unreachable, or get no response
// at all if it has no power.

import { machineOf } from '../../runtime/actor/index.js'
import { type Client, changeWorld, powerLost, type World } from '../../runtime/sim/index.js'
import {
  type Act,
  addEffect,
  type Conditions,
  downMsOf,
  needsRunning,
  noConditions,
  noPauses,
  type PartConditions,
  type PartInfo,
  pausesOf,
  supervisorOrders
} from '../index.js'
import { supervisorOf } from './cast.js'

type Kill = Extract<Act, { readonly act: 'kill' }>

interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  /** All actors of the target, including those that are down. */
  readonly parts: readonly PartInfo[]
  /** The actors that can be kept down. These are the target's components, or a controller that is named directly. */
  readonly kept: readonly PartInfo[]
}

const machineStartMs = 500
/** A supervisor may start an actor while the command to hold it is in flight, so the host checks again after these delays. */
const looksMs = [1, 3, 6, 12, 25, 50]

export class Parts {
  readonly #world: World
  readonly #client: Client
  readonly #all: () => readonly PartInfo[]
  readonly #booting = new Set<readonly PartInfo[]>() // The components of each machine that was killed and is starting again.
  #conditions = noConditions()
  #told: PartConditions = {} // The conditions that were last sent to the supervisors.
  #pauses = noPauses

  constructor(world: World, client: Client, all: () => readonly PartInfo[]) {
    this.#world = world
    this.#client = client
    this.#all = all
  }

  /** An actor that died while paused is reported as paused, because it does not restart until the pause ends. */
  all(): readonly PartInfo[] {
    return this.#all().map(part => {
      const { isPaused, isDown } = this.#conditions.parts[part.address] ?? {}
      return part.state === 'down' && isPaused === true && isDown !== true ? { ...part, state: 'paused' } : part
    })
  }

  // Conditions -----------------------------------------------------------------------------------------

  impose(conditions: Conditions): void {
    const world = this.#world
    const before = this.#conditions
    this.#conditions = conditions
    if (Object.keys({ ...before.parts, ...conditions.parts }).length === 0) return
    this.#setPauses()
    for (const machine of before.unpowered) if (!conditions.unpowered.includes(machine)) world.restartMachine(machine)
    for (const { address, thread, hasNoPower } of Object.values(before.parts))
      if (hasNoPower === true && conditions.parts[address]?.hasNoPower !== true) world.notices.powered(thread)
    this.#tellSupervisors()
    for (const ms of looksMs) world.at(world.nowMs + ms, () => this.#catchLateStarts())
  }

  #tellSupervisors(): void {
    const world = this.#world
    // In the simulator, a paused component can only die by being killed. Its supervisor is told to hold it only then,
    // because an earlier message would change the run that a seed produces.
    const canWait = ({ address, manager, isDown }: PartConditions[string]): boolean =>
      isDown !== true && manager === undefined && this.#told[address] === undefined && world.lives(address)
    const parts = Object.fromEntries(Object.entries(this.#conditions.parts).filter(([, part]) => !canWait(part)))
    for (const components of this.#booting) addEffect(parts, components, 'isDown')
    const orders = supervisorOrders(this.#told, parts)
    this.#told = parts
    for (const { machine, type, body } of orders) this.#client.tell(supervisorOf(machine), type, body)
  }

  #catchLateStarts(): void {
    const world = this.#world
    for (const { address, manager, isDown } of Object.values(this.#conditions.parts))
      if (isDown === true && manager === undefined && world.lives(address)) world.killActor(address)
    if (this.#pauses.threads.size + this.#pauses.actors.size > 0) this.#setPauses()
  }

  #setPauses(): void {
    const world = this.#world
    const before = this.#pauses
    const { threads, actors } = pausesOf(this.#conditions.parts, this.#all())
    this.#pauses = { threads, actors }
    for (const actor of actors) changeWorld(world, { fault: 'pauseActor', actor })
    for (const thread of threads) changeWorld(world, { fault: 'pauseThread', thread })
    for (const actor of before.actors) if (!actors.has(actor)) changeWorld(world, { fault: 'resumeActor', actor })
    for (const thread of before.threads) if (!threads.has(thread)) changeWorld(world, { fault: 'resumeThread', thread })
  }

  // Actions

  refusalToKill(act: Kill): string | undefined {
    const { target: name, power } = act
    const { parts, kept } = this.#target(name)
    if (power && kept.some(({ manager }) => manager !== undefined))
      return `${name} has no power of its own: cut the power of ${machineOf(name)}`
    const isUp = parts.some(({ state }) => state === 'running' || state === 'paused')
    if (!needsRunning(act) || isUp || this.managerToStart(name) !== undefined) return undefined
    return parts.every(({ state, leads }) => state === 'not started' && leads === false)
      ? `${name} is not running, because its manager is not the leader`
      : `${name} is already down`
  }

  /** For a controller that has not been started yet, returns the manager that can start it now, if any. */
  managerToStart(name: string): string | undefined {
    const all = this.#all()
    const manager = all.find(({ address, state, leads }) => address === name && state === 'not started' && leads === true)?.manager
    const canStart = this.#told[name] === undefined && all.some(({ address, state }) => address === manager && state === 'running')
    return canStart ? manager : undefined
  }

  kill(act: Kill): string {
    const world = this.#world
    const { target: name, power, stayDown } = act
    const { kind, kept } = this.#target(name)
    const isBooting = kind === 'machine' && !power && needsRunning(act)
    if (isBooting) this.#boot(kept)
    if (kind === 'machine') changeWorld(world, { fault: 'crashMachine', machine: name, power })
    else if (kind === 'actor') changeWorld(world, { fault: 'crashActor', actor: name })
    else world.killThread(name, power ? powerLost : 'killed')
    this.#tellSupervisors()
    // If the machine still has power, bring it back at once, so that requests to it fail as unreachable.
    if (kind === 'machine' && !this.#conditions.unpowered.includes(name)) world.restartMachine(name)
    if (stayDown) return `${name} stays down until you resume it`
    const isPaused = kept.some(({ address }) => this.#conditions.parts[address]?.isPaused === true)
    if (isPaused && needsRunning(act)) return `the paused actors of ${name} restart when their pause ends`
    const downMs = isBooting ? machineStartMs : downMsOf(act)
    return downMs === undefined ? `${name} is restarted by its supervisor` : `${name} restarts in ${downMs / 1000} s`
  }

  #boot(components: readonly PartInfo[]): void {
    this.#booting.add(components)
    this.#tellSupervisors()
    this.#world.at(this.#world.nowMs + machineStartMs, () => {
      this.#booting.delete(components)
      this.#tellSupervisors()
    })
  }

  #target(name: string): Target {
    const all = this.all()
    const kind = name === machineOf(name) ? 'machine' : all.some(({ thread }) => thread === name) ? 'thread' : 'actor'
    const parts = all.filter(({ address, thread, manager }) => [machineOf(address), thread, address, manager].includes(name))
    return { kind, parts, kept: parts.filter(({ address, manager }) => manager === undefined || address === name) }
  }
}
