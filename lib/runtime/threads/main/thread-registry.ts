// Tracks the threads of a runtime, and which actor runs in which thread.

import { machineOf } from '../../actor/index.js'
import type { ThreadHandle } from './thread-handle.js'

/** A running actor, with its thread and its parent. */
export interface ActorPlacement {
  readonly address: string
  readonly actor: string
  readonly thread: string
  readonly parent: string
}

/**
 * The number of exited actors per kind whose start count is kept. Every container has a new address, so the counts
 * would otherwise pile up. The limit exceeds the number of nodes in a cluster, so no component loses its count.
 */
const endedPerKindMax = 8192

export class ThreadRegistry {
  readonly #threads = new Map<number, ThreadHandle>()
  readonly #byName = new Map<string, ThreadHandle>()
  readonly #threadsByActor = new Map<string, ThreadHandle>() // The keys are actor addresses.
  readonly #startCounts = new Map<string, number>() // The number of times that each address has been started.
  readonly #ended = new Map<string, Set<string>>() // The addresses of exited actors by kind of actor, oldest first.
  /** The actors that have lost power. They stay registered until it returns (see `power-outages.ts`). */
  readonly #poweredOff = new Set<string>()
  #placements: readonly ActorPlacement[] | undefined

  // Threads ------------------------------------------------------------------------------------------

  get threads(): readonly ThreadHandle[] {
    return [...this.#threads.values()]
  }

  /** The number of turns that all threads have begun so far. */
  get turns(): number {
    return this.threads.reduce((sum, { turns }) => sum + turns, 0)
  }

  thread(ordinal: number): ThreadHandle | undefined {
    return this.#threads.get(ordinal)
  }

  /** The newest thread with this name. Its predecessor may still be stopping. */
  named(name: string): ThreadHandle | undefined {
    return this.#byName.get(name)
  }

  /** Excludes threads that are powered off, and stopping threads that already have a successor. */
  get latest(): readonly ThreadHandle[] {
    return [...this.#byName.values()].filter(handle => !this.hasNoPower(handle))
  }

  hasNoPower({ paused, actors }: ThreadHandle): boolean {
    return paused && actors.size > 0 && actors.keys().every(actor => this.#poweredOff.has(actor))
  }

  threadsOf(machine: string): string[] {
    return [...this.#byName.keys()].filter(name => machineOf(name) === machine)
  }

  add(handle: ThreadHandle): void {
    this.#placements = undefined
    this.#threads.set(handle.ordinal, handle)
    this.#byName.set(handle.name, handle)
  }

  remove(handle: ThreadHandle): void {
    this.#placements = undefined
    this.#threads.delete(handle.ordinal)
    if (this.#byName.get(handle.name) === handle) this.#byName.delete(handle.name)
    for (const other of this.#threads.values()) other.links.delete(handle.ordinal)
  }

  // Actors -------------------------------------------------------------------------------------------

  of(actor: string): ThreadHandle | undefined {
    return this.#threadsByActor.get(actor)
  }

  /** Returns undefined if the actor is not running. */
  threadOf(actor: string): string | undefined {
    return this.#poweredOff.has(actor) ? undefined : this.#threadsByActor.get(actor)?.name
  }

  /** Returns the same array until an actor starts or exits. */
  get parts(): readonly ActorPlacement[] {
    this.#placements ??= this.threads.flatMap(({ name: thread, actors }) =>
      [...actors].map(([address, hosted]) => ({ address, thread, ...hosted }))
    )
    return this.#placements
  }

  silence(actor: string): void {
    if (this.#threadsByActor.has(actor)) this.#poweredOff.add(actor)
  }

  isSilent(actor: string): boolean {
    return this.#poweredOff.has(actor)
  }

  hasStarted(actor: string): boolean {
    return this.#startCounts.has(actor)
  }

  restartsOf(actor: string): number {
    return Math.max(0, (this.#startCounts.get(actor) ?? 0) - 1)
  }

  place(handle: ThreadHandle, address: string, actor: string, parent: string): void {
    this.#placements = undefined
    handle.actors.set(address, { actor, parent })
    this.#threadsByActor.set(address, handle)
    this.#ended.get(actor)?.delete(address)
    this.#startCounts.set(address, (this.#startCounts.get(address) ?? 0) + 1)
  }

  /** Returns false if the actor is not registered in this thread, for example because it has restarted in another. */
  forget(handle: ThreadHandle, address: string): boolean {
    this.#placements = undefined
    const hosted = handle.actors.get(address)
    handle.actors.delete(address)
    if (this.#threadsByActor.get(address) !== handle) return false
    this.#poweredOff.delete(address)
    if (hosted !== undefined) this.#recordExit(hosted.actor, address)
    return this.#threadsByActor.delete(address)
  }

  #recordExit(actor: string, address: string): void {
    const ended = this.#ended.getOrInsertComputed(actor, () => new Set())
    ended.add(address)
    if (ended.size <= endedPerKindMax) return
    const oldest = ended.values().next().value as string
    ended.delete(oldest)
    this.#startCounts.delete(oldest)
  }
}
