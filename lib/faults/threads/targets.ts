// Resolves a name to a machine, thread or actor of the threads runtime, together with the actors that currently belong
// to it.

import { machineOf } from '../../runtime/actor/index.js'
import type { ActorPlacement, Runtime } from '../../runtime/threads/index.js'
import type { PlacedComponent } from '../index.js'

export interface ThreadsHostOptions {
  readonly runtime: Runtime
  /** The machines that are currently configured. The store can add more. */
  readonly machines: readonly string[]
  /** The supervisor of a machine. */
  readonly supervisorOf: (machine: string) => string
  /** The components that supervisors must keep running. The array keeps its identity until the topology changes. */
  readonly components: readonly Omit<ActorPlacement, 'parent'>[]
  /** Called with the machines that have no power, whenever that set may have changed. */
  readonly silenced?: (machines: readonly string[]) => Promise<void> | undefined
}

export interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  readonly name: string
  /** All actors of the target, including those that are down. */
  readonly parts: readonly ActorPlacement[]
  /**
   * The actors that can be kept from restarting. These are the target's components, or a controller that is named
   * directly.
   */
  readonly kept: readonly ActorPlacement[]
  /** The running threads that are affected as a whole. */
  readonly threads: readonly string[]
  /** The running actors that are affected individually, because they share a thread with unaffected actors. */
  readonly actors: readonly string[]
}

interface TargetIndex {
  /** The inputs from which the index was built, used to detect changes. */
  readonly running: readonly ActorPlacement[]
  readonly components: ThreadsHostOptions['components']
  readonly parts: readonly ActorPlacement[]
  readonly machines: ReadonlySet<string>
  readonly onMachine: ReadonlyMap<string, readonly ActorPlacement[]>
  readonly inThread: ReadonlyMap<string, readonly ActorPlacement[]>
}

export class Targets {
  readonly #options: ThreadsHostOptions
  /** The actors that keep their address across restarts, unlike containers. */
  readonly #stableActors = new Map<string, ActorPlacement>()
  readonly #everPlanned = new Set<string>()
  #index: TargetIndex | undefined

  constructor(options: ThreadsHostOptions) {
    this.#options = options
  }

  /** Resolves the name of a machine, thread or actor. Throws if it does not exist. */
  named(name: string): Target {
    const { runtime } = this.#options
    const { machines, onMachine, inThread } = this.#currentIndex()
    const running = (parts: readonly ActorPlacement[]): ActorPlacement[] =>
      parts.filter(({ address }) => runtime.where.of(address) !== undefined)
    const target = (
      kind: Target['kind'],
      parts: readonly ActorPlacement[],
      isWholeThread: (thread: string) => boolean
    ): Target => ({
      kind,
      name,
      parts,
      kept: parts.filter(
        component => this.isComponent(component) || (component.address === name && this.#stableActors.has(name))
      ),
      threads: [...new Set(running(parts).map(({ thread }) => thread))].filter(isWholeThread),
      actors: running(parts).flatMap(({ address, thread }) => (isWholeThread(thread) ? [] : [address]))
    })
    const machineActors = onMachine.get(machineOf(name)) ?? []
    if (machines.has(name)) return target('machine', machineActors, thread => machineOf(thread) === name)
    const threadActors = inThread.get(name)
    if (threadActors !== undefined) return target('thread', withControllers(threadActors, machineActors), () => true)
    const actor = machineActors.find(({ address }) => address === name)
    if (actor !== undefined)
      return target('actor', withControllers([actor], machineActors), thread => thread !== actor.thread)
    throw new Error(`there is no actor, thread or machine ${JSON.stringify(name)}: \`kabuki status\` lists them`)
  }

  isComponent({ address, parent }: ActorPlacement): boolean {
    return parent === this.#options.supervisorOf(machineOf(address))
  }

  /**
   * Returns an actor's thread and owner. A parent on the same machine, other than the supervisor, is a controller
   * manager or a container runtime.
   */
  readonly placeOf = (component: ActorPlacement): PlacedComponent => {
    const { address, actor, thread, parent } = component
    if (this.isComponent(component) || machineOf(parent) !== machineOf(address) || machineOf(address) === 'root')
      return { address, thread }
    return actor === 'controller' ? { address, thread, manager: parent } : { address, thread, parent }
  }

  /** Registers controllers, so that they can be targeted before they have started. */
  expect(parts: readonly ActorPlacement[]): void {
    for (const component of parts) this.#stableActors.set(component.address, component)
    this.#index = undefined
  }

  /** Returns all actors that are running or are supposed to run. */
  parts(): readonly ActorPlacement[] {
    return this.#currentIndex().parts
  }

  machines(): string[] {
    return [...this.#currentIndex().machines]
  }

  /** The index is cached until something changes, because a glob can look up each of a thousand nodes. */
  #currentIndex(): TargetIndex {
    const { runtime, components, supervisorOf } = this.#options
    const running = runtime.where.parts
    if (this.#index?.running === running && this.#index.components === components) return this.#index
    const planned = new Set(components.map(({ address }) => address))
    for (const address of planned) this.#everPlanned.add(address)
    for (const { address, actor, thread } of components)
      if (!this.#stableActors.has(address))
        this.#stableActors.set(address, { address, actor, thread, parent: supervisorOf(machineOf(address)) })
    for (const component of running)
      if (this.isComponent(component) || component.actor === 'controller')
        this.#stableActors.set(component.address, component)
    // Forget the components that have left the topology because their node was removed.
    for (const address of this.#everPlanned) if (!planned.has(address)) this.#stableActors.delete(address)
    const parts = [...this.#stableActors.values(), ...running.filter(({ address }) => !this.#stableActors.has(address))]
    const machines = new Set(
      [...this.#options.machines, ...[...this.#stableActors.keys()].map(machineOf)].filter(name => name !== 'root')
    )
    const [onMachine, inThread] = [
      Map.groupBy(parts, ({ address }) => machineOf(address)),
      Map.groupBy(parts, ({ thread }) => thread)
    ]
    this.#index = { running, components, parts, machines, onMachine, inThread }
    return this.#index
  }
}

/**
 * A controller manager and its controllers represent one process, so a fault on the manager affects them on whichever
 * thread they run.
 */
function withControllers(parts: readonly ActorPlacement[], onMachine: readonly ActorPlacement[]): ActorPlacement[] {
  const addresses = new Set(parts.map(({ address }) => address))
  return [
    ...parts,
    ...onMachine.filter(
      ({ address, actor, parent }) => actor === 'controller' && addresses.has(parent) && !addresses.has(address)
    )
  ]
}
