// `Chaos` is a deprecated export for programs that have their own runtime. It implements kills and pauses with an injector.

import { formatDuration } from '../../runtime/std/index.js'
import type { Part } from '../../runtime/threads/index.js'
import { Injector, type PartInfo } from '../index.js'
import { type ChaosOptions, castOf } from './chaos-options.js'
import { ThreadsHost } from './host.js'
import { runSteps } from './real-steps.js'
import type { Cast, Targets } from './targets.js'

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
  readonly #runtime: Cast['runtime']
  readonly #host: ThreadsHost
  readonly #injector: Injector
  readonly #labels = new Map<string, Label | undefined>() // Keyed by fault ID.
  #count = 0

  constructor(options: (Cast | ChaosOptions) & { /** Called when a fault has ended. */ readonly released?: () => void }) {
    const cast = castOf(options)
    this.#runtime = cast.runtime
    this.#host = new ThreadsHost(cast)
    this.#injector = new Injector(this.#host)
    this.targets = this.#host.parts.targets
    this.#injector.listen(({ type, record }) => {
      if (type === 'ended' && this.#labels.delete(record.id)) setImmediate(() => options.released?.())
    })
  }

  /** The components that are kept down. */
  get held(): readonly Part[] {
    return this.#host.parts.held
  }

  isHeld(address: string): boolean {
    return this.#host.parts.isHeld(address)
  }

  /** Whether the actor itself is paused, as opposed to its whole thread. */
  isPaused(address: string): boolean {
    return this.#host.parts.isPaused(address)
  }

  stateOf(address: string): PartInfo['state'] {
    return this.#host.parts.stateOf(address)
  }

  /** Whether that fault still keeps something down or paused. */
  holds(fault: Label): boolean {
    return this.#idsOf(fault).length > 0
  }

  async release(fault: Label): Promise<void> {
    await Promise.all(this.#idsOf(fault).map(id => this.#do({ action: 'heal', targets: [id] })))
  }

  /** Throws if `kill` would reject the target. Set `isComing` if the target will be started first. */
  toKill(name: string, lasts: boolean, power: boolean, isComing: boolean): Promise<void> {
    return this.#host.parts.checkKill({ act: 'kill', target: name, power, stayDown: lasts }, isComing)
  }

  /** Throws if `pause` would reject the target. */
  toPause(name: string, _isComing: boolean): Promise<void> {
    return this.#host.parts.checkPause(name)
  }

  /** Returns a description of what was done. */
  kill(name: string, options: KillOptions, fault?: Label): Promise<string> {
    return this.#begin({ ...options, action: 'kill', targets: [name] }, fault)
  }

  pause(name: string, forMs: number | undefined, fault?: Label): Promise<string> {
    return this.#begin({ action: 'pause', targets: [name], forMs }, fault)
  }

  resume(name: string): Promise<string> {
    return this.#do({ action: 'resume', targets: [name] })
  }

  /** Resumes everything that is paused or down, except on terminated machines. */
  async resumeAll(isGone: (machine: string) => boolean): Promise<string> {
    const machines = this.targets.machines()
    if (!machines.some(isGone)) return this.#do({ action: 'resume' })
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
    const slowMs = Object.fromEntries(this.#links(a, b).map(way => [way, delayMs]))
    await runtime.setFaults({ ...runtime.faults, slowMs: { ...runtime.faults.slowMs, ...slowMs } })
    return `slowed ${a} and ${b ?? 'all others'} by ${formatDuration(delayMs)}`
  }

  async heal(a: string | undefined, b: string | undefined): Promise<string> {
    const runtime = this.#runtime
    const ways = a === undefined ? undefined : new Set(this.targets.ways(a, b))
    const stays = (way: string): boolean => ways !== undefined && !ways.has(way)
    const slowMs = Object.fromEntries(Object.entries(runtime.faults.slowMs).filter(([way]) => stays(way)))
    await runtime.setFaults({ cut: runtime.faults.cut.filter(stays), slowMs })
    return a === undefined ? 'healed all links' : `healed ${a} and ${b ?? 'all others'}`
  }

  stop(): void {
    this.#host.stop()
  }

  async #begin(fault: object, label: Label | undefined): Promise<string> {
    const id = `fault-${++this.#count}`
    this.#labels.set(id, label) // A short fault may end before its injection returns.
    try {
      return await this.#do({ ...fault, id })
    } finally {
      if (!this.#injector.inForce.some(one => one.id === id)) this.#labels.delete(id)
    }
  }

  async #do(fault: object): Promise<string> {
    return (await runSteps(this.#injector.inject(fault))).done
  }

  #idsOf(label: Label): string[] {
    return [...this.#labels].flatMap(([id, its]) => (its === label ? [id] : []))
  }

  #links(a: string, b: string | undefined): string[] {
    const ways = this.targets.ways(a, b)
    if (ways.length === 0) throw new Error(`${a} has no link to ${b === undefined ? 'another machine: it is the only one' : 'itself'}`)
    return ways
  }
}
