// Injects the faults of a plan into a running cluster, each at its time or as soon afterwards as the cluster responds.
//
// Guarantee: it ends every fault that it started, by id, and no others. A fault starts only after those that
// conflict with it have healed, however long that takes.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault, FaultList, FaultMiss, FaultRecord, FaultTopology, Injected } from '../../../faults/index.js'
import type { LiveFault } from './fault-plan.js'
import { type TargetCluster, withRetries } from './target-cluster.js'

/**
 * Called just before a fault starts, once its targets are resolved. Returns a callback that is called when the fault
 * has ended or was rejected.
 */
export type FaultListener = (text: string, targets: readonly string[]) => (wasRejected: boolean) => void

/**
 * How long the next step of the plan waits for a fault to start. A pod fault needs the API, which may be down for much
 * longer.
 */
const stepWaitMsMax = 1_000

/** A stand-in has no program of its own to spare. */
const sparesTarget = ({ aspect, runtimes }: FaultMiss): boolean =>
  aspect === 'programs'
    ? runtimes?.some(runtime => runtime !== 'stand-in') === true
    : ['cluster', 'pods'].includes(aspect)

export class LiveFaultInjector {
  /** The planned faults whose start time has been reached. */
  readonly attempted: LiveFault[] = []
  /** The attempted faults that were rejected, as when their target was not running, or that matched no request. */
  readonly ineffective: LiveFault[] = []
  /** The attempted faults that spared components, pods or their programs. */
  readonly partial: LiveFault[] = []
  /** The distinct warnings that the cluster returned for the injected faults. */
  readonly warnings = new Set<string>()
  readonly #target: TargetCluster
  readonly #listener: FaultListener
  readonly #idPrefix = `run-${randomBytes(3).toString('hex')}-`
  /** Maps each active fault to a promise that resolves, once the fault has started, to the function that ends it. */
  readonly #active = new Map<LiveFault, Promise<() => Promise<void>>>()
  /** The latest heal of each conflict key. */
  readonly #heals = new Map<string, Promise<void>>()

  constructor(target: TargetCluster, listener: FaultListener = () => () => undefined) {
    this.#target = target
    this.#listener = listener
  }

  /**
   * Runs the plan. Resolves after `forMs` and the time that changes of the clock take, or soon after the signal is
   * aborted. All injected faults are healed before it resolves or rejects.
   */
  async run(plan: readonly LiveFault[], forMs: number, signal: AbortSignal): Promise<void> {
    let startedMs = performance.now()
    const sleepUntil = (atMs: number): Promise<void> =>
      sleep(Math.max(0, startedMs + atMs - performance.now()), undefined, { signal: signal }).catch(() => undefined)
    const steps = plan.flatMap(planned => [
      { atMs: planned.atMs, drawn: planned, take: () => this.#start(planned, signal) },
      { atMs: Math.min(forMs, planned.atMs + planned.lastsMs), drawn: planned, take: () => this.#end(planned) }
    ])
    const startedSteps: Promise<unknown>[] = []
    try {
      for (const { atMs, drawn: planned, take } of steps.sort((a, b) => a.atMs - b.atMs)) {
        await sleepUntil(atMs)
        if (signal.aborted) return
        const takenMs = performance.now()
        const step = take()
        startedSteps.push(step)
        await (planned.fault === undefined ? step : Promise.race([step, sleep(stepWaitMsMax)]))
        // Otherwise the faults that became due during a slow advance would start and end at once.
        if (planned.clock !== undefined) startedMs += performance.now() - takenMs
      }
      await sleepUntil(forMs)
    } finally {
      const results = await Promise.allSettled([
        ...startedSteps,
        ...[...this.#active.keys()].map(planned => this.#end(planned))
      ])
      await Promise.all(
        results.map(result => (result.status === 'rejected' ? Promise.reject(result.reason) : undefined))
      )
    }
  }

  #start(planned: LiveFault, signal: AbortSignal): Promise<unknown> {
    const started = this.#apply(planned, `${this.#idPrefix}${this.attempted.push(planned)}`, signal)
    this.#active.set(planned, started)
    return started
  }

  async #end(planned: LiveFault): Promise<void> {
    const started = this.#active.get(planned)
    this.#active.delete(planned)
    if (started === undefined) return
    const healed = started.then(end => end())
    for (const key of planned.conflictKeys ?? []) this.#heals.set(key, healed)
    await healed
  }

  /**
   * Starts a fault and resolves to the function that ends it. That function heals the fault even if the injection
   * failed, because only the response may have been lost.
   */
  async #apply(planned: LiveFault, id: string, signal: AbortSignal): Promise<() => Promise<void>> {
    const { clock, text, conflictKeys = [] } = planned
    let onEnded: ReturnType<FaultListener> = () => undefined
    try {
      await Promise.all(conflictKeys.map(key => this.#heals.get(key)))
      const fault = clock === undefined ? await this.#resolveTargets(planned) : undefined
      onEnded = this.#listener(
        planned.pod === undefined ? text : `${text} (${fault?.targets[0]})`,
        fault?.targets ?? []
      )
      if (clock === undefined) await this.#inject(planned, { ...(fault as Fault), id })
      else if (clock.begin.advanceMs !== undefined) await this.#target.advanceClock(clock.begin.advanceMs, signal)
      else await this.#target.call({ method: 'clock', params: clock.begin })
    } catch {
      this.ineffective.push(planned)
      onEnded(true)
    }
    return async () => {
      if (clock?.end !== undefined)
        await withRetries(() => this.#target.call({ method: 'clock', params: clock.end as object }))
      const record = clock === undefined ? await withRetries(() => this.#heal(id)) : undefined
      if (record?.hits === 0 && !this.ineffective.includes(planned)) this.ineffective.push(planned)
      onEnded(false)
    }
  }

  async #inject(planned: LiveFault, fault: Fault): Promise<void> {
    const { misses = [], warnings = [] } = (await this.#target.call({ method: 'chaos', params: fault })) as Injected
    if (misses.some(sparesTarget)) this.partial.push(planned)
    for (const warning of warnings) this.warnings.add(`${fault.action}: ${warning}`)
  }

  /** Returns the fault with its targets filled in. Rejects if the fault needs a pod and no pod is running. */
  async #resolveTargets({ fault, pod }: LiveFault): Promise<Fault> {
    return pod === undefined
      ? (fault as Fault)
      : { ...(fault as Fault), targets: [await this.#pickPod(pod, fault as Fault)] }
  }

  async #pickPod(fraction: number, { action }: Fault): Promise<string> {
    const { pods } = (await this.#target.call({ method: 'targets', params: { pods: true } })) as FaultTopology
    const running = pods.filter(
      ({ containers, isExternal }) =>
        isExternal !== true &&
        containers.some(
          ({ isRunning, probes }) => isRunning && (action !== 'fail-probe' || probes.includes('readiness'))
        )
    )
    const name = running.map(pod => `pod/${pod.namespace}/${pod.name}`).sort()[Math.floor(fraction * running.length)]
    if (name === undefined) throw new Error('no pod runs')
    return name
  }

  async #listFaults(): Promise<FaultList> {
    return (await this.#target.call({ method: 'faults', params: {} })) as FaultList
  }

  /** Resolves to the record of the ended fault, or to undefined if the fault never started. */
  async #heal(id: string): Promise<FaultRecord | undefined> {
    if ((await this.#listFaults()).faults.some(record => record.id === id))
      await this.#target.call({ method: 'chaos', params: { action: 'heal', targets: [id] } })
    return (await this.#listFaults()).ended.find(record => record.id === id)
  }
}
