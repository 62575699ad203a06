// Starts a supervisor's children in order, restarts them according to the restart policy, and stops them in reverse
// order. A child that is held is not restarted until it is released.

import type { AnyActor, DeferredReply, Delay, Flow, RestartPolicy } from '../actor/index.js'
import { Child, type SupervisorContext } from './child.js'
import type { BootMode, ChildSpec, ChildStatus, HoldTarget } from './child-protocols.js'

export class SupervisedChildren {
  readonly #ctx: SupervisorContext
  readonly #policy: RestartPolicy
  readonly #findActor: (name: string) => AnyActor
  readonly #byAddress: Map<string, Child>
  // Holds, faults and boot modes are stored by address, so they still apply to a child that is removed and added again.
  readonly #held = new Set<string>()
  readonly #faults = new Map<string, unknown>()
  readonly #nextBoots = new Map<string, BootMode>()
  #isStopping = false

  constructor(
    ctx: SupervisorContext,
    specs: readonly ChildSpec[],
    policy: RestartPolicy,
    findActor: (name: string) => AnyActor
  ) {
    this.#ctx = ctx
    this.#policy = policy
    this.#findActor = findActor
    this.#byAddress = new Map(specs.map(spec => [spec.address, new Child(ctx, spec)]))
  }

  get isStopping(): boolean {
    return this.#isStopping
  }

  has(address: string): boolean {
    return this.#byAddress.has(address)
  }

  statuses(): ChildStatus[] {
    return [...this.#byAddress].map(([address, child]) => child.status(this.#held.has(address)))
  }

  /** Starts the initial children, except for those that start on demand. */
  start(): void {
    for (const child of this.#byAddress.values()) if (child.spec.onDemand !== true) this.#startChild(child)
  }

  startOnDemand(address: string): void {
    if (this.#byAddress.get(address)?.requestFirstStart()) this.startDue()
  }

  /** Starts the children whose start time has come, and sets the `restart` timer for the next one. */
  startDue(): void {
    for (const child of this.#startable()) if (child.startAtMs <= this.#ctx.nowMs) this.#startChild(child)
    this.#setRestartTimer()
  }

  /** The restarts that imitate a program's start. A test can skip them. */
  delays(): Delay[] {
    const starting = this.#startable().filter(child => child.spec.restartTiming !== undefined)
    return starting.map(child => ({ inMs: child.startAtMs - this.#ctx.nowMs, skip: () => this.#startChild(child) }))
  }

  handleDeath(address: string, reason: string): void {
    const child = this.#byAddress.get(address)
    if (child === undefined || !child.isUp || this.#isStopping) return
    this.#ctx.log('child died', { address, reason })
    const willRestart = child.recordDeath(this.#policy, reason)
    if (willRestart && this.#policy.strategy === 'one-for-all') {
      for (const sibling of this.#byAddress.values())
        if (sibling.isUp) this.#ctx.stopActor(sibling.spec.address, `${address} died`)
    }
    this.#setRestartTimer()
  }

  stop(reason: string): void {
    this.#isStopping = true
    for (const address of [...this.#byAddress.keys()].reverse()) this.#ctx.stopActor(address, reason)
  }

  /**
   * Adds a child if its address is free. The child starts at once, unless it starts on demand, or is held and
   * `ignoresHold` is not set.
   */
  add(spec: ChildSpec, { ignoresHold = false } = {}): void {
    if (this.#isStopping || this.#byAddress.has(spec.address)) return
    const child = new Child(this.#ctx, spec)
    this.#byAddress.set(spec.address, child)
    if (spec.onDemand !== true && (ignoresHold || !this.#held.has(spec.address))) this.#startChild(child)
  }

  remove(address: string): void {
    this.#byAddress.get(address)?.dispose()
    this.#byAddress.delete(address)
  }

  setArgs(address: string, args: unknown): void {
    this.#byAddress.get(address)?.setArgs(args)
  }

  setFaults(address: string, faults: unknown): void {
    if (faults === undefined) this.#faults.delete(address)
    else this.#faults.set(address, faults)
    this.#byAddress.get(address)?.sendFaults(() => this.#faults.get(address))
  }

  setNextBoot(address: string, boot: BootMode): void {
    this.#nextBoots.set(address, boot)
  }

  hold({ addresses, parent, mayRunOn }: HoldTarget): void {
    if (parent !== undefined) this.#byAddress.get(parent)?.holdNested(addresses ?? [], mayRunOn === true)
    else for (const address of addresses ?? this.#byAddress.keys()) this.#held.add(address)
  }

  /**
   * Replies once the shutdown has begun. A child that is not held is left alone, because its fault has ended already.
   */
  shutDown(address: string, reply: DeferredReply<void>): void {
    // The flow is not tied to the request, so that a slow child is still stopped after the caller has given up.
    this.#ctx.run(this.#shutDown(address, reply))
  }

  *#shutDown(address: string, reply: DeferredReply<void>): Flow<void> {
    const child = this.#byAddress.get(address)
    if (child !== undefined && this.#held.has(address)) yield* child.shutDown()
    this.#ctx.reply(reply, undefined)
  }

  release({ addresses, parent }: HoldTarget): void {
    if (parent !== undefined) this.#byAddress.get(parent)?.releaseNested(addresses)
    else {
      for (const address of addresses ?? [...this.#held]) this.#held.delete(address)
      for (const [address, child] of this.#byAddress) {
        if (addresses !== undefined && !addresses.includes(address)) continue
        // Deaths that an injected fault caused are no evidence that a restart will fail.
        child.resetBackOff()
        child.cutShutdownShort()
      }
    }
    this.startDue()
  }

  #startChild(child: Child): void {
    const { address, actor } = child.spec
    child.start(this.#findActor(actor), this.#faults.get(address), this.#nextBoots.get(address))
    this.#nextBoots.delete(address)
  }

  #startable(): Child[] {
    return [...this.#byAddress.values()].filter(child => child.isAwaitingStart && !this.#held.has(child.spec.address))
  }

  #setRestartTimer(): void {
    const startTimesMs = this.#startable().map(child => child.startAtMs)
    if (startTimesMs.length > 0) this.#ctx.timer('restart', 'monotonic', Math.min(...startTimesMs) - this.#ctx.nowMs)
  }
}
