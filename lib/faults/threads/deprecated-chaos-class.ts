// `Chaos` is a deprecated export for programs that have their own runtime. It implements kills and pauses with an
// injector.

import { formatDuration } from '../../runtime/std/index.js'
import type { ActorPlacement } from '../../runtime/threads/index.js'
import { type ComponentInfo, Injector } from '../index.js'
import { type ChaosOptions, toHostOptions } from './deprecated-chaos-options.js'
import { ThreadsHost } from './injector-backend.js'
import { runSteps } from './real-time-generator-runner.js'
import type { Targets, ThreadsHostOptions } from './targets.js'

export interface KillOptions {
  readonly forMs?: number
  readonly stayDown?: boolean
  /** Cut the power: the target goes silent, and unsynced disk writes are lost. */
  readonly power?: boolean
}

/** The caller's name for one or more faults. */
type Label = string | symbol

export class Chaos {
  readonly targets: Targets
  readonly #runtime: ThreadsHostOptions['runtime']
  readonly #host: ThreadsHost
  readonly #injector: Injector
  readonly #labels = new Map<string, Label | undefined>() // Keyed by fault ID.
  #count = 0

  constructor(
    options: (ThreadsHostOptions | ChaosOptions) & {
      /** Called when a fault has ended. */ readonly released?: () => void
    }
  ) {
    const hostOptions = toHostOptions(options)
    this.#runtime = hostOptions.runtime
    this.#host = new ThreadsHost(hostOptions)
    this.#injector = new Injector(this.#host)
    this.targets = this.#host.components.targets
    this.#injector.listen(({ type, record }) => {
      if (type === 'ended' && this.#labels.delete(record.id)) setImmediate(() => options.released?.())
    })
  }

  /** The components that are kept down. */
  get held(): readonly ActorPlacement[] {
    return this.#host.components.held
  }

  isHeld(address: string): boolean {
    return this.#host.components.isHeld(address)
  }

  /** Whether the actor itself is paused, as opposed to its whole thread. */
  isPaused(address: string): boolean {
    return this.#host.components.isPaused(address)
  }

  stateOf(address: string): ComponentInfo['state'] {
    return this.#host.components.stateOf(address)
  }

  /** Whether that fault still keeps something down or paused. */
  holds(fault: Label): boolean {
    return this.#idsOf(fault).length > 0
  }

  async release(fault: Label): Promise<void> {
    await Promise.all(this.#idsOf(fault).map(id => this.#inject({ action: 'heal', targets: [id] })))
  }

  /** Throws if `kill` would reject the target. Set `willBeStarted` if the target will be started first. */
  toKill(name: string, staysDown: boolean, power: boolean, willBeStarted: boolean): Promise<void> {
    return this.#host.components.checkKill({ act: 'kill', target: name, power, stayDown: staysDown }, willBeStarted)
  }

  /** Throws if `pause` would reject the target. */
  toPause(name: string, _willBeStarted: boolean): Promise<void> {
    return this.#host.components.checkPause(name)
  }

  /** Returns a description of what was done. */
  kill(name: string, options: KillOptions, fault?: Label): Promise<string> {
    return this.#startFault({ ...options, action: 'kill', targets: [name] }, fault)
  }

  pause(name: string, forMs: number | undefined, fault?: Label): Promise<string> {
    return this.#startFault({ action: 'pause', targets: [name], forMs }, fault)
  }

  resume(name: string): Promise<string> {
    return this.#inject({ action: 'resume', targets: [name] })
  }

  /** Resumes everything that is paused or down, except on terminated machines. */
  async resumeAll(isGone: (machine: string) => boolean): Promise<string> {
    const machines = this.targets.machines()
    if (!machines.some(isGone)) return this.#inject({ action: 'resume' })
    await Promise.all(machines.filter(machine => !isGone(machine)).map(machine => this.resume(machine)))
    return 'resumed everything'
  }

  // `cut`, `slow` and `heal` edit `runtime.faults` directly, because the calling program may also set it.

  /** Cuts both directions between two machines, or between `a` and all others if `b` is undefined. */
  async cut(a: string, b: string | undefined): Promise<string> {
    const runtime = this.#runtime
    await runtime.setFaults({ ...runtime.faults, cut: [...new Set([...runtime.faults.cut, ...this.#links(a, b)])] })
    return `cut ${a} off from ${b ?? 'all others'}`
  }

  /** Slows both directions between two machines, or between `a` and all others if `b` is undefined. */
  async slow(a: string, b: string | undefined, delayMs: number): Promise<string> {
    const runtime = this.#runtime
    const slowMs = Object.fromEntries(this.#links(a, b).map(link => [link, delayMs]))
    await runtime.setFaults({ ...runtime.faults, slowMs: { ...runtime.faults.slowMs, ...slowMs } })
    return `slowed ${a} and ${b ?? 'all others'} by ${formatDuration(delayMs)}`
  }

  async heal(a: string | undefined, b: string | undefined): Promise<string> {
    const runtime = this.#runtime
    const links = a === undefined ? undefined : new Set(this.targets.ways(a, b))
    const remains = (link: string): boolean => links !== undefined && !links.has(link)
    const slowMs = Object.fromEntries(Object.entries(runtime.faults.slowMs).filter(([link]) => remains(link)))
    await runtime.setFaults({ cut: runtime.faults.cut.filter(remains), slowMs })
    return a === undefined ? 'healed all links' : `healed ${a} and ${b ?? 'all others'}`
  }

  stop(): void {
    this.#host.stop()
  }

  async #startFault(fault: object, label: Label | undefined): Promise<string> {
    const id = `fault-${++this.#count}`
    this.#labels.set(id, label) // A short fault may end before its injection returns.
    try {
      return await this.#inject({ ...fault, id })
    } finally {
      if (!this.#injector.activeFaults.some(record => record.id === id)) this.#labels.delete(id)
    }
  }

  async #inject(fault: object): Promise<string> {
    return (await runSteps(this.#injector.inject(fault))).done
  }

  #idsOf(label: Label): string[] {
    return [...this.#labels].flatMap(([id, faultLabel]) => (faultLabel === label ? [id] : []))
  }

  #links(a: string, b: string | undefined): string[] {
    const links = this.targets.ways(a, b)
    if (links.length === 0)
      throw new Error(`${a} has no link to ${b === undefined ? 'another machine: it is the only one' : 'itself'}`)
    return links
  }
}
