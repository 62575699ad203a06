// Starts and stops the controller actors of one controller manager. A controller that dies is restarted after a
// back-off, unless an injected fault holds it down. The leader election is in leader-elected-controllers.ts.

import { type Context, type Flow, machineOf, sleep } from '../../runtime/actor/index.js'
import { BackOff } from '../client/index.js'
import type { ControllerDefinition } from './controller-framework.js'

interface SupervisorHooks {
  mayRun(definition: ControllerDefinition): boolean
  /** Spawns the controller's actor. The controller already counts as running during this call. */
  spawn(address: string, definition: ControllerDefinition): void
}

const restartLimits = { baseMs: 100, maxMs: 30_000 }

export class ControllerSupervisor {
  readonly #ctx: Context<unknown>
  readonly #hooks: SupervisorHooks
  /** The spawned controllers, by address. A controller that is stopping stays here until its death is reported. */
  readonly #running = new Map<string, ControllerDefinition>()
  /** The controllers that should be running, including those that are held or waiting for a restart. */
  readonly #desired = new Set<ControllerDefinition>()
  readonly #backOffsByName = new Map<string, BackOff>()
  /** The addresses of the controllers that an injected fault prevents from starting. */
  #held: readonly string[]

  constructor(ctx: Context<unknown>, held: readonly string[], hooks: SupervisorHooks) {
    this.#ctx = ctx
    this.#held = held
    this.#hooks = hooks
  }

  get runningCount(): number {
    return this.#running.size
  }

  get runningAddresses(): string[] {
    return [...this.#running.keys()]
  }

  addressOf({ name }: ControllerDefinition): string {
    return `${machineOf(this.#ctx.self)}/${name}`
  }

  /** Returns the addresses of the controllers that are held down or waiting for a restart. */
  downAddresses(): string[] {
    const expected = new Set([...this.#held, ...[...this.#desired].map(definition => this.addressOf(definition))])
    return [...expected].filter(address => !this.#running.has(address))
  }

  /** Starts a controller if it may run and is not running. A held controller starts when it is released. */
  start(definition: ControllerDefinition): void {
    const address = this.addressOf(definition)
    if (!this.#hooks.mayRun(definition) || this.#running.has(address)) return
    this.#desired.add(definition)
    if (this.#held.includes(address)) return
    this.#running.set(address, definition)
    this.#hooks.spawn(address, definition)
  }

  *restartAfterBackOff(definition: ControllerDefinition): Flow<void> {
    const backOff = this.#backOffsByName.getOrInsertComputed(
      definition.name,
      () => new BackOff(restartLimits, this.#ctx.random)
    )
    yield* sleep('monotonic', backOff.nextMs())
    this.start(definition)
  }

  /** Records a death. Returns the controller's definition, or undefined if no controller was running at the address. */
  recordDeath(address: string): ControllerDefinition | undefined {
    const definition = this.#running.get(address)
    this.#running.delete(address)
    return definition
  }

  /** Replaces the held addresses. Held controllers are stopped unless they are `spared`, and released ones start. */
  setHeld(addresses: readonly string[], spared: readonly string[]): void {
    const previouslyHeld = [...this.#desired].filter(definition => this.#held.includes(this.addressOf(definition)))
    this.#held = addresses
    for (const address of addresses)
      if (this.#running.has(address) && !spared.includes(address)) this.#ctx.stopActor(address, 'killed')
    for (const definition of previouslyHeld) {
      this.#backOffsByName.delete(definition.name)
      this.start(definition)
    }
  }

  stop(reason: string): void {
    for (const address of this.#running.keys()) this.#ctx.stopActor(address, reason)
  }
}
