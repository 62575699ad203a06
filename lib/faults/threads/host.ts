// The fault host for actors on threads. It handles components, links, clocks and disks, and knows nothing about Kubernetes.

import { networkFaultsOf, setDisks } from '../../runtime/threads/index.js'
import {
  type Act,
  type Conditions,
  type FaultHost,
  type Hits,
  needsRunning,
  noConditions,
  type Steps,
  type Topology,
  type Wanted
} from '../index.js'
import { Parts } from './parts.js'
import { runSteps } from './real-steps.js'
import type { Cast } from './targets.js'

/** The function that applies each kind of condition. It is called only when that kind has changed. */
export type Imposers = { readonly [Field in keyof Conditions]?: (value: Conditions[Field], before: Conditions[Field]) => unknown }

export class ThreadsHost implements FaultHost {
  readonly parts: Parts
  readonly #runtime: Cast['runtime']
  readonly #timers = new Set<NodeJS.Timeout>()
  #imposed = noConditions()
  #isStopped = false

  constructor(cast: Cast) {
    this.#runtime = cast.runtime
    this.parts = new Parts(cast)
  }

  nowMs(): number {
    return Date.now()
  }

  after(delayMs: number, steps: () => Steps<unknown>): () => void {
    if (this.#isStopped) return () => {}
    const cancel = (): void => {
      clearTimeout(timer)
      this.#timers.delete(timer)
    }
    // Errors are ignored. No caller waits for the end of a fault, and it can only fail if the runtime is stopping.
    const timer = setTimeout(() => void runSteps(steps()).then(cancel, cancel), delayMs).unref()
    this.#timers.add(timer)
    return cancel
  }

  async topology(_wanted: Wanted): Promise<Topology> {
    const { parts } = this
    return {
      machines: parts.targets.machines().map(name => ({ name, isNode: false, hasDisk: true })),
      parts: parts.targets.parts().map(part => ({ ...parts.targets.placeOf(part), role: part.actor, state: parts.stateOf(part.address) })),
      pods: []
    }
  }

  refusalOf(act: Act): Promise<string | undefined> {
    return this.refuse(act).then(
      () => undefined,
      (error: Error) => error.message
    )
  }

  /** Throws if the action cannot be performed. `isComing` means that the target is not running but will be started first. */
  protected async refuse(act: Act, isComing = false): Promise<void> {
    if (act.act === 'pause') await this.parts.checkPause(act.target)
    else if (act.act === 'kill') await this.parts.checkKill(act, isComing)
    else throw needsCluster(act)
  }

  async prepare(act: Act): Promise<void> {
    if (needsRunning(act)) await this.parts.untilRestarted(act.target)
  }

  /** Applies all kinds of condition concurrently, because a paused thread must be resumed before it can receive the other changes. */
  async impose(conditions: Conditions): Promise<void> {
    const before = this.#imposed
    this.#imposed = conditions
    const imposers = this.imposers()
    const tell = <Field extends keyof Conditions>(field: Field): unknown =>
      JSON.stringify(before[field]) === JSON.stringify(conditions[field]) ? undefined : imposers[field]?.(conditions[field], before[field])
    await Promise.all([...(Object.keys(imposers) as (keyof Conditions)[]).map(tell), this.parts.impose(conditions)])
  }

  async perform(act: Act): Promise<string> {
    if (act.act === 'kill') return this.parts.kill(act)
    if (act.act === 'pause') return `paused ${this.parts.targets.named(act.target).kind} ${act.target}`
    throw needsCluster(act)
  }

  isGone(machine: string): boolean {
    return this.#imposed.gone.includes(machine)
  }

  protected get imposed(): Conditions {
    return this.#imposed
  }

  protected imposers(): Imposers {
    const runtime = this.#runtime
    return {
      links: links => runtime.setFaults(networkFaultsOf(links)),
      clocks: clocks => runtime.setClocks(clocks),
      disks: disks => setDisks(runtime, disks)
    }
  }

  hits(): Hits {
    return {}
  }

  stop(): void {
    this.#isStopped = true
    for (const timer of this.#timers) clearTimeout(timer)
    this.parts.stop()
  }
}

const needsCluster = ({ act }: Act): Error => new Error(`${act} needs a cluster`)
