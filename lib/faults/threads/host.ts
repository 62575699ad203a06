// ThreadsHost: does to actors on threads what the injector asks for. It knows parts, links, clocks and disks, and nothing of Kubernetes.

import { networkFaultsOf, setDisks } from '../../runtime/threads/index.js'
import { type Act, type Conditions, type FaultHost, type Hits, noConditions, type Steps, type Topology, type Wanted } from '../index.js'
import { Chaos } from './chaos.js'
import { runSteps } from './real-steps.js'
import type { Cast } from './targets.js'

/** What makes each kind of condition so. */
export type Imposers = { readonly [Field in keyof Conditions]?: (value: Conditions[Field]) => unknown }

export class ThreadsHost implements FaultHost {
  readonly chaos: Chaos
  readonly #runtime: Cast['runtime']
  readonly #timers = new Set<NodeJS.Timeout>()
  #imposed = noConditions()

  constructor(cast: Cast) {
    this.#runtime = cast.runtime
    this.chaos = new Chaos(cast)
  }

  nowMs(): number {
    return Date.now()
  }

  after(delayMs: number, steps: () => Steps<unknown>): () => void {
    const cancel = (): void => {
      clearTimeout(timer)
      this.#timers.delete(timer)
    }
    // Nobody waits for the end of a fault, and all that can fail in it is a runtime that stops.
    const timer = setTimeout(() => void runSteps(steps()).then(cancel, cancel), delayMs).unref()
    this.#timers.add(timer)
    return cancel
  }

  async topology(_wanted: Wanted): Promise<Topology> {
    const { chaos } = this
    return {
      machines: chaos.targets.machines().map(name => ({ name, isNode: false, hasDisk: true })),
      parts: chaos.targets.parts().map(({ address, actor, thread }) => ({ address, role: actor, thread, state: chaos.stateOf(address) })),
      pods: []
    }
  }

  refusalOf(act: Act): Promise<string | undefined> {
    return this.refuse(act).then(
      () => undefined,
      (error: Error) => error.message
    )
  }

  /** Throws if that cannot be done. `isComing`: its target does not run, and will be started first. */
  protected async refuse(act: Act, isComing = false): Promise<void> {
    if (act.act === 'pause') await this.chaos.toPause(act.target, isComing)
    else if (act.act === 'kill') await this.chaos.toKill(act.target, act.stayDown || act.forMs !== undefined, act.power, isComing)
    else if (act.act !== 'resume') throw needsCluster(act)
  }

  async perform(act: Act, id: string): Promise<string> {
    switch (act.act) {
      case 'kill':
        return this.chaos.kill(
          act.target,
          { power: act.power, stayDown: act.stayDown, ...(act.forMs !== undefined && { forMs: act.forMs }) },
          id
        )
      case 'pause':
        return this.chaos.pause(act.target, undefined, id)
      case 'resume':
        return act.target === undefined ? this.chaos.resumeAll(() => false) : this.chaos.resume(act.target)
      default:
        throw needsCluster(act)
    }
  }

  holds(id: string): boolean {
    return this.chaos.holds(id)
  }

  release(id: string): Promise<void> {
    return this.chaos.release(id)
  }

  /** Only what has changed is told. */
  async impose(conditions: Conditions): Promise<void> {
    const before = this.#imposed
    this.#imposed = conditions
    const imposers = this.imposers()
    const told = <Field extends keyof Conditions>(field: Field): unknown =>
      JSON.stringify(before[field]) === JSON.stringify(conditions[field]) ? undefined : imposers[field]?.(conditions[field])
    await Promise.all((Object.keys(conditions) as (keyof Conditions)[]).map(told))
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
    for (const timer of this.#timers) clearTimeout(timer)
    this.chaos.stop()
  }
}

const needsCluster = ({ act }: Act): Error => new Error(`${act} needs a cluster`)
