// Injects the faults of a plan into a running cluster, each at its time or as soon afterwards as the cluster responds.
//
// Guarantee: it ends every fault that it started, by id, and no others.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault, FaultList, FaultRecord, Injected, Topology } from '../../faults/index.js'
import type { LiveFault } from './fault-plan.js'
import { insist, type Target } from './target.js'

/**
 * Called just before a fault starts, once its targets are resolved. Returns a callback that is called when the fault
 * has ended or was rejected.
 */
export type FaultListener = (text: string, targets: readonly string[]) => (wasRefused: boolean) => void

/** How long the next step of the plan waits for a fault to start. A pod fault needs the API, which may be down for much longer. */
const patienceMs = 1_000

export class Breaker {
  /** The planned faults whose start time has been reached. */
  readonly drawn: LiveFault[] = []
  /** The attempted faults that were rejected, usually because the controller they target was not running. */
  readonly refused: LiveFault[] = []
  /** The distinct warnings that the cluster returned for the injected faults. */
  readonly warnings = new Set<string>()
  readonly #target: Target
  readonly #listener: FaultListener
  readonly #prefix = `run-${randomBytes(3).toString('hex')}-`
  /** Maps each active fault to a promise that resolves, once the fault has started, to the function that ends it. */
  readonly #active = new Map<LiveFault, Promise<() => Promise<void>>>()

  constructor(target: Target, listener: FaultListener = () => () => undefined) {
    this.#target = target
    this.#listener = listener
  }

  /**
   * Runs the plan. Resolves after `forMs`, or soon after the signal is aborted. All injected faults are healed before
   * it resolves or rejects.
   */
  async run(plan: readonly LiveFault[], forMs: number, stopped: AbortSignal): Promise<void> {
    const beganMs = performance.now()
    const reach = (atMs: number): Promise<void> =>
      sleep(Math.max(0, beganMs + atMs - performance.now()), undefined, { signal: stopped }).catch(() => undefined)
    const steps = plan.flatMap(drawn => [
      { atMs: drawn.atMs, drawn, take: () => this.#start(drawn) },
      { atMs: Math.min(forMs, drawn.atMs + drawn.lastsMs), drawn, take: () => this.#end(drawn) }
    ])
    const taken: Promise<unknown>[] = []
    try {
      for (const { atMs, drawn, take } of steps.sort((a, b) => a.atMs - b.atMs)) {
        await reach(atMs)
        if (stopped.aborted) return
        const step = take()
        taken.push(step)
        await (drawn.fault === undefined ? step : Promise.race([step, sleep(patienceMs)]))
      }
      await reach(forMs)
    } finally {
      const ends = await Promise.allSettled([...taken, ...[...this.#active.keys()].map(drawn => this.#end(drawn))])
      await Promise.all(ends.map(end => (end.status === 'rejected' ? Promise.reject(end.reason) : undefined)))
    }
  }

  #start(drawn: LiveFault): Promise<unknown> {
    const begun = this.#begin(drawn, `${this.#prefix}${this.drawn.push(drawn)}`)
    this.#active.set(drawn, begun)
    return begun
  }

  async #end(drawn: LiveFault): Promise<void> {
    const begun = this.#active.get(drawn)
    this.#active.delete(drawn)
    await (await begun)?.()
  }

  /**
   * Starts a fault and resolves to the function that ends it. That function heals the fault even if the injection
   * failed, because only the response may have been lost.
   */
  async #begin(drawn: LiveFault, id: string): Promise<() => Promise<void>> {
    const { clock, text } = drawn
    let ended: ReturnType<FaultListener> = () => undefined
    try {
      const fault = clock === undefined ? await this.#aimed(drawn) : undefined
      ended = this.#listener(drawn.pod === undefined ? text : `${text} (${fault?.targets[0]})`, fault?.targets ?? [])
      await (clock === undefined ? this.#inject({ ...(fault as Fault), id }) : this.#target.call({ method: 'clock', params: clock.begin }))
    } catch {
      this.refused.push(drawn)
      ended(true)
    }
    return async () => {
      if (clock?.end !== undefined) await insist(() => this.#target.call({ method: 'clock', params: clock.end as object }))
      if (clock === undefined) await insist(() => this.#heal(id))
      ended(false)
    }
  }

  async #inject(fault: Fault): Promise<void> {
    const { warnings = [] } = (await this.#target.call({ method: 'chaos', params: fault })) as Injected
    for (const warning of warnings) this.warnings.add(`${fault.action}: ${warning}`)
  }

  /** Returns the fault with its targets filled in. Rejects if the fault needs a pod and no pod is running. */
  async #aimed({ fault, pod }: LiveFault): Promise<Fault> {
    return pod === undefined ? (fault as Fault) : { ...(fault as Fault), targets: [await this.#podAt(pod, fault as Fault)] }
  }

  async #podAt(share: number, { action }: Fault): Promise<string> {
    const { pods } = (await this.#target.call({ method: 'targets', params: { pods: true } })) as Topology
    const running = pods.filter(
      ({ containers, isForeign }) =>
        isForeign !== true &&
        containers.some(({ isRunning, probes }) => isRunning && (action !== 'fail-probe' || probes.includes('readiness')))
    )
    const name = running.map(pod => `pod/${pod.namespace}/${pod.name}`).sort()[Math.floor(share * running.length)]
    if (name === undefined) throw new Error('no pod runs')
    return name
  }

  async #inForce(): Promise<readonly FaultRecord[]> {
    return ((await this.#target.call({ method: 'faults', params: {} })) as FaultList).faults
  }

  async #heal(id: string): Promise<void> {
    if ((await this.#inForce()).some(record => record.id === id))
      await this.#target.call({ method: 'chaos', params: { action: 'heal', targets: [id] } })
  }
}
