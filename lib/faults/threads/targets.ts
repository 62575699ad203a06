// Resolves a name to a machine, thread or actor of the threads runtime, together with the actors that currently belong to it.

import { machineOf } from '../../runtime/actor/index.js'
import { firstNames } from '../../runtime/std/index.js'
import type { Part, Runtime } from '../../runtime/threads/index.js'
import type { Placed } from '../index.js'

export interface Cast {
  readonly runtime: Runtime
  /** The machines that are currently configured. The store can add more. */
  readonly machines: readonly string[]
  /** The supervisor of a machine. */
  readonly supervisorOf: (machine: string) => string
  /** The components that supervisors must keep running. The array keeps its identity until the topology changes. */
  readonly components: readonly Omit<Part, 'parent'>[]
  /** Called with the machines that have no power, whenever that set may have changed. */
  readonly silenced?: (machines: readonly string[]) => Promise<void> | undefined
}

export interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  readonly name: string
  /** All actors of the target, including those that are down. */
  readonly parts: readonly Part[]
  /** The actors that can be kept from restarting. These are the target's components, or a controller that is named directly. */
  readonly kept: readonly Part[]
  /** The running threads that are affected as a whole. */
  readonly threads: readonly string[]
  /** The running actors that are affected individually, because they share a thread with unaffected actors. */
  readonly actors: readonly string[]
}

interface Index {
  /** The inputs from which the index was built, used to detect changes. */
  readonly running: readonly Part[]
  readonly components: Cast['components']
  readonly parts: readonly Part[]
  readonly machines: ReadonlySet<string>
  readonly onMachine: ReadonlyMap<string, readonly Part[]>
  readonly inThread: ReadonlyMap<string, readonly Part[]>
}

const someMax = 12

export class Targets {
  readonly #cast: Cast
  readonly #lasting = new Map<string, Part>() // The actors that keep their address across restarts, unlike containers.
  readonly #everPlanned = new Set<string>()
  #index: Index | undefined

  constructor(cast: Cast) {
    this.#cast = cast
  }

  /** Resolves the name of a machine, thread or actor. Throws if it does not exist. */
  named(name: string): Target {
    const { runtime } = this.#cast
    const { machines, onMachine, inThread } = this.#indexNow()
    const running = (parts: readonly Part[]): Part[] => parts.filter(({ address }) => runtime.where.of(address) !== undefined)
    const target = (kind: Target['kind'], parts: readonly Part[], isWhole: (thread: string) => boolean): Target => ({
      kind,
      name,
      parts,
      kept: parts.filter(part => this.isComponent(part) || (part.address === name && this.#lasting.has(name))),
      threads: [...new Set(running(parts).map(({ thread }) => thread))].filter(isWhole),
      actors: running(parts).flatMap(({ address, thread }) => (isWhole(thread) ? [] : [address]))
    })
    const own = onMachine.get(machineOf(name)) ?? []
    if (machines.has(name)) return target('machine', own, thread => machineOf(thread) === name)
    const within = inThread.get(name)
    if (within !== undefined) return target('thread', withControllers(within, own), () => true)
    const actor = own.find(({ address }) => address === name)
    if (actor !== undefined) return target('actor', withControllers([actor], own), thread => thread !== actor.thread)
    throw new Error(`there is no actor, thread or machine ${JSON.stringify(name)}: \`kabuki status\` lists them`)
  }

  isComponent({ address, parent }: Part): boolean {
    return parent === this.#cast.supervisorOf(machineOf(address))
  }

  /**
   * Returns an actor's thread and owner. A parent on the same machine, other than the supervisor, is a controller
   * manager or a container runtime.
   */
  readonly placeOf = (part: Part): Placed => {
    const { address, actor, thread, parent } = part
    if (this.isComponent(part) || machineOf(parent) !== machineOf(address) || machineOf(address) === 'root') return { address, thread }
    return actor === 'controller' ? { address, thread, manager: parent } : { address, thread, parent }
  }

  /**
   * Returns the links in both directions, as `from>to`, between two machines or between one and all others. Throws if a
   * machine does not exist.
   */
  ways(a: string, b: string | undefined): string[] {
    const machines = this.machines()
    for (const name of [a, b]) {
      if (name !== undefined && !machines.includes(name))
        throw new Error(`there is no machine ${JSON.stringify(name)}: ${someOf(machines)}`)
    }
    const others = (b === undefined ? machines : [b]).filter(machine => machine !== a)
    return others.flatMap(other => [`${a}>${other}`, `${other}>${a}`])
  }

  /** Registers controllers, so that they can be targeted before they have started. */
  expect(parts: readonly Part[]): void {
    for (const part of parts) this.#lasting.set(part.address, part)
    this.#index = undefined
  }

  /** Returns all actors that are running or are supposed to run. */
  parts(): readonly Part[] {
    return this.#indexNow().parts
  }

  machines(): string[] {
    return [...this.#indexNow().machines]
  }

  /** The index is cached until something changes, because a glob can look up each of a thousand nodes. */
  #indexNow(): Index {
    const { runtime, components, supervisorOf } = this.#cast
    const running = runtime.where.parts
    if (this.#index?.running === running && this.#index.components === components) return this.#index
    const planned = new Set(components.map(({ address }) => address))
    for (const address of planned) this.#everPlanned.add(address)
    for (const { address, actor, thread } of components)
      if (!this.#lasting.has(address)) this.#lasting.set(address, { address, actor, thread, parent: supervisorOf(machineOf(address)) })
    for (const part of running) if (this.isComponent(part) || part.actor === 'controller') this.#lasting.set(part.address, part)
    // The component's node was removed.
    for (const address of this.#everPlanned) if (!planned.has(address)) this.#lasting.delete(address)
    const parts = [...this.#lasting.values(), ...running.filter(({ address }) => !this.#lasting.has(address))]
    const machines = new Set([...this.#cast.machines, ...[...this.#lasting.keys()].map(machineOf)].filter(name => name !== 'root'))
    const [onMachine, inThread] = [grouped(parts, ({ address }) => machineOf(address)), grouped(parts, ({ thread }) => thread)]
    this.#index = { running, components, parts, machines, onMachine, inThread }
    return this.#index
  }
}

/**
 * A controller manager and its controllers represent one process, so a fault on the manager affects them on whichever
 * thread they run.
 */
function withControllers(parts: readonly Part[], onMachine: readonly Part[]): Part[] {
  const hit = new Set(parts.map(({ address }) => address))
  return [...parts, ...onMachine.filter(({ address, actor, parent }) => actor === 'controller' && hit.has(parent) && !hit.has(address))]
}

function grouped(parts: readonly Part[], keyOf: (part: Part) => string): Map<string, Part[]> {
  const groups = new Map<string, Part[]>()
  for (const part of parts) if (groups.get(keyOf(part))?.push(part) === undefined) groups.set(keyOf(part), [part])
  return groups
}

/** Lists only the first few names, which is enough to show the pattern. */
const someOf = (names: readonly string[]): string => firstNames(names, someMax)
