// Tracks the threads of a runtime, and which actor runs in which thread.

import { machineOf } from '../../actor/index.js'
import type { ThreadHandle } from './thread-handle.js'

/** A running actor, with its thread and its parent. */
export interface Part {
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

export class Whereabouts {
  readonly #threads = new Map<number, ThreadHandle>()
  readonly #byName = new Map<string, ThreadHandle>()
  readonly #places = new Map<string, ThreadHandle>() // The keys are actor addresses.
  readonly #starts = new Map<string, number>() // The number of times that each address has been started.
  readonly #ended = new Map<string, Set<string>>() // The addresses of exited actors by kind of actor, oldest first.
  readonly #silent = new Set<string>() // The actors that have lost power. They stay registered until it returns (see `outages.ts`).
  #parts: readonly Part[] | undefined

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
    return paused && actors.size > 0 && [...actors.keys()].every(actor => this.#silent.has(actor))
  }

  threadsOf(machine: string): string[] {
    return [...this.#byName.keys()].filter(name => machineOf(name) === machine)
  }

  add(handle: ThreadHandle): void {
    this.#parts = undefined
    this.#threads.set(handle.ordinal, handle)
    this.#byName.set(handle.name, handle)
  }

  remove(handle: ThreadHandle): void {
    this.#parts = undefined
    this.#threads.delete(handle.ordinal)
    if (this.#byName.get(handle.name) === handle) this.#byName.delete(handle.name)
    for (const other of this.#threads.values()) other.links.delete(handle.ordinal)
  }

  // Actors -------------------------------------------------------------------------------------------

  of(actor: string): ThreadHandle | undefined {
    return this.#places.get(actor)
  }

  /** Returns undefined if the actor is not running. */
  threadOf(actor: string): string | undefined {
    return this.#silent.has(actor) ? undefined : this.#places.get(actor)?.name
  }

  /** Returns the same array until an actor starts or exits. */
  get parts(): readonly Part[] {
    this.#parts ??= this.threads.flatMap(({ name: thread, actors }) =>
      [...actors].map(([address, placed]) => ({ address, thread, ...placed }))
    )
    return this.#parts
  }

  silence(actor: string): void {
    if (this.#places.has(actor)) this.#silent.add(actor)
  }

  isSilent(actor: string): boolean {
    return this.#silent.has(actor)
  }

  hasStarted(actor: string): boolean {
    return this.#starts.has(actor)
  }

  restartsOf(actor: string): number {
    return Math.max(0, (this.#starts.get(actor) ?? 0) - 1)
  }

  place(handle: ThreadHandle, address: string, actor: string, parent: string): void {
    this.#parts = undefined
    handle.actors.set(address, { actor, parent })
    this.#places.set(address, handle)
    this.#ended.get(actor)?.delete(address)
    this.#starts.set(address, (this.#starts.get(address) ?? 0) + 1)
  }

  /** Returns false if the actor now runs in another thread. */
  forget(handle: ThreadHandle, address: string): boolean {
    this.#parts = undefined
    const placed = handle.actors.get(address)
    handle.actors.delete(address)
    if (this.#places.get(address) !== handle) return false
    this.#silent.delete(address)
    if (placed !== undefined) this.#noteEnd(placed.actor, address)
    return this.#places.delete(address)
  }

  #noteEnd(actor: string, address: string): void {
    const ended = this.#ended.get(actor) ?? new Set()
    this.#ended.set(actor, ended.add(address))
    if (ended.size <= endedPerKindMax) return
    const oldest = ended.values().next().value as string
    ended.delete(oldest)
    this.#starts.delete(oldest)
  }
}
