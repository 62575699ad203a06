// Parts: kills and pauses the machines, threads and actors of a world, and knows which fault keeps which of them down or still.
//
// What is killed comes back by its supervisor, unless it is held; a machine takes a while to start again. Meanwhile whoever asks it hears
// at once that nobody is there, unless it has no power: then there is only silence.

import { machineOf } from '../../runtime/actor/index.js'
import { type Client, changeWorld, powerLost, type World } from '../../runtime/sim/index.js'
import type { Act, PartInfo } from '../index.js'
import { supervisorOf } from './cast.js'

export type Kill = Omit<Extract<Act, { readonly act: 'kill' }>, 'act'>

interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  /** All its actors, also those that are down. */
  readonly parts: readonly PartInfo[]
  /** Those that have to be kept from starting again: its components, or a controller that is named itself. */
  readonly kept: readonly PartInfo[]
}

const machineStartMs = 500
/** After a loss of power. Longer than the store waits for its leader, as every real boot is. */
const bootMs = 1_000

export class Parts {
  readonly #world: World
  readonly #client: Client
  readonly #all: () => readonly PartInfo[]
  readonly #held = new Map<string, { readonly part: PartInfo; readonly id: string }>() // By address.
  readonly #paused = new Map<string, { readonly isThread: boolean; readonly id: string }>() // By thread or address.
  readonly #unpowered = new Map<string, readonly string[]>() // Machines and threads, each with its components.

  constructor(world: World, client: Client, all: () => readonly PartInfo[]) {
    this.#world = world
    this.#client = client
    this.#all = all
  }

  refusalToKill({ target: name, power, stayDown, forMs }: Kill): string | undefined {
    if (power && this.#target(name).kept.some(({ manager }) => manager !== undefined))
      return `${name} has no power of its own: cut that of ${machineOf(name)}`
    return stayDown || forMs !== undefined ? undefined : this.refusalToPause(name)
  }

  refusalToPause(name: string): string | undefined {
    const { parts } = this.#target(name)
    if (parts.some(({ address }) => this.#world.lives(address)) || this.managerToStart(name) !== undefined) return undefined
    return parts.every(({ state, leads }) => state === 'not started' && leads === false)
      ? `${name} does not run, since its manager does not lead`
      : `${name} is down already`
  }

  /** Of a controller that nothing has needed yet: who can start it, so that it can be hit. */
  managerToStart(name: string): string | undefined {
    if (this.#held.has(name)) return undefined
    return this.#all().find(({ address, state, leads }) => address === name && state === 'not started' && leads === true)?.manager
  }

  kill({ target: name, power, stayDown, forMs }: Kill, id: string): string {
    const target = this.#target(name)
    const lasts = stayDown || forMs !== undefined
    const startMs = power ? bootMs : target.kind === 'machine' ? machineStartMs : undefined
    if (lasts) this.#hold(target.kept, id)
    else if (startMs !== undefined) this.#holdToStart(target.kept, `${id} starts ${name}`, startMs)
    this.#end(name, target, power)
    if (stayDown) return `${name} stays down until you let it go on`
    const downMs = forMs ?? startMs
    return downMs === undefined ? `${name} is started again by its supervisor` : `${name} starts again in ${downMs / 1000} s`
  }

  pause(name: string, id: string): string {
    const { kind, parts } = this.#target(name)
    const isThread = kind !== 'actor'
    const running = parts.filter(({ address }) => this.#world.lives(address))
    for (const one of new Set(running.map(({ thread, address }) => (isThread ? thread : address)))) {
      this.#paused.set(one, { isThread, id })
      changeWorld(this.#world, isThread ? { fault: 'pauseThread', thread: one } : { fault: 'pauseActor', actor: one })
    }
    return `${name} stands still`
  }

  /** Without a name: all, but for the machines that are gone. */
  resume(name: string | undefined, isGone: (machine: string) => boolean): string {
    const parts = name === undefined ? this.#all() : this.#target(name).parts
    const names = new Set(parts.flatMap(({ address, thread }) => (isGone(machineOf(address)) ? [] : [address, thread])))
    this.#letGo(one => names.has(one))
    return `${name ?? 'everything'} goes on`
  }

  holds(id: string): boolean {
    return [...this.#held.values(), ...this.#paused.values()].some(one => one.id === id)
  }

  /** On that machine, or on all. */
  release(id: string, machine?: string): void {
    this.#letGo((name, its) => its === id && (machine === undefined || machineOf(name) === machine))
  }

  #target(name: string): Target {
    const all = this.#all()
    const kind = name === machineOf(name) ? 'machine' : all.some(({ thread }) => thread === name) ? 'thread' : 'actor'
    const parts = all.filter(({ address, thread, manager }) => [machineOf(address), thread, address, manager].includes(name))
    return { kind, parts, kept: parts.filter(({ address, manager }) => manager === undefined || address === name) }
  }

  #end(name: string, { kind, parts, kept }: Target, power: boolean): void {
    const world = this.#world
    for (const { address, thread } of parts) this.#paused.delete(kind === 'actor' ? address : thread)
    for (const { address } of parts) this.#paused.delete(address)
    if (power)
      this.#unpowered.set(
        name,
        kept.map(({ address }) => address)
      )
    if (kind === 'machine') changeWorld(world, { fault: 'crashMachine', machine: name, power })
    else if (kind === 'actor') changeWorld(world, { fault: 'crashActor', actor: name })
    else world.killThread(name, power ? powerLost : 'killed')
    // A machine that has power answers that nobody is there.
    if (kind === 'machine' && !power && !this.#unpowered.has(name)) world.restartMachine(name)
  }

  #hold(parts: readonly PartInfo[], id: string): void {
    for (const part of parts) this.#held.set(part.address, { part, id })
    this.#supervise('hold', parts)
  }

  /** What an earlier fault keeps down stays down. */
  #holdToStart(parts: readonly PartInfo[], id: string, startMs: number): void {
    this.#hold(
      parts.filter(({ address }) => !this.#held.has(address)),
      id
    )
    this.#world.at(this.#world.nowMs + startMs, () => this.release(id))
  }

  #letGo(isMeant: (name: string, id: string) => boolean): void {
    const world = this.#world
    for (const [name, { isThread, id }] of this.#paused) {
      if (!isMeant(name, id)) continue
      this.#paused.delete(name)
      changeWorld(world, isThread ? { fault: 'resumeThread', thread: name } : { fault: 'resumeActor', actor: name })
    }
    const parts = [...this.#held].filter(([address, { id }]) => isMeant(address, id)).map(([, { part }]) => part)
    for (const { address } of parts) this.#held.delete(address)
    for (const [name, addresses] of this.#unpowered) {
      if (!parts.some(({ address }) => addresses.includes(address))) continue
      this.#unpowered.delete(name)
      if (name === machineOf(name)) world.restartMachine(name)
      else world.notices.powered(name)
    }
    this.#supervise('release', parts)
  }

  /** Of controllers the supervisor of their manager is told, which outlives the manager. */
  #supervise(type: 'hold' | 'release', parts: readonly PartInfo[]): void {
    const parentOf = ({ address, manager }: PartInfo): string => manager ?? machineOf(address)
    for (const parent of new Set(parts.map(parentOf))) {
      const addresses = parts.filter(part => parentOf(part) === parent).map(({ address }) => address)
      const machine = machineOf(parent)
      this.#client.tell(supervisorOf(machine), type, parent === machine ? { addresses } : { addresses, parent })
    }
  }
}
