// Pauses and resumes the threads of containers that run a user's JavaScript module. A module's code can be paused only
// by pausing its whole thread, which also pauses the container's actor.

import { ask, type Context, type Flow, propagateFailure, type Rejection } from '../../runtime/actor/index.js'
import { findModule, type ModuleImage } from '../images/index.js'
import { modulePort } from '../js-module/index.js'

export const pauseTimeoutMs = 4_000

/** A user's module is trusted, but it may hang. It gets its own thread, where it blocks no other container. */
export function needsOwnThread(image: string, modules: readonly ModuleImage[]): boolean {
  const moduleImage = findModule(image, modules)
  return moduleImage !== undefined && moduleImage.files === undefined && moduleImage.program === undefined
}

export class ModuleThreads {
  readonly #ctx: Context<unknown>
  /** The state of each thread, by the address of its container. */
  readonly #states = new Map<string, 'running' | 'paused'>()

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  add(address: string): void {
    this.#states.set(address, 'running')
  }

  delete(address: string): void {
    this.#states.delete(address)
  }

  isPaused(address: string): boolean {
    return this.#states.get(address) === 'paused'
  }

  /** Pauses a container's thread. Does nothing if the container has no thread of its own. */
  *pause(address: string): Flow<Rejection | undefined> {
    if (!this.#states.has(address)) return undefined
    this.#states.set(address, 'paused')
    const reply = yield* ask(this.#ctx.port(modulePort), pauseTimeoutMs, 'setThreadPaused', { address, isPaused: true })
    return reply.ok ? undefined : propagateFailure(reply.error)
  }

  resume(address: string): void {
    if (!this.isPaused(address)) return
    this.#states.set(address, 'running')
    this.#ctx.tell(this.#ctx.port(modulePort), 'setThreadPaused', { address, isPaused: false })
  }
}
