// The fault host for actors on threads. It handles components, links, clocks and disks, and knows nothing about
// Kubernetes.

import { networkFaultsOf, type Scheduler, setDiskConditions } from '../../runtime/threads/index.js'
import type { ActionEntry, FaultEntry } from '../../runtime/trace/index.js'
import {
  type ActionReport,
  emptyConditions,
  type FaultConditions,
  type FaultHitCounts,
  type FaultHost,
  type FaultSteps,
  type FaultTopology,
  type HostAction,
  needsRunningTarget,
  type TopologyQuery
} from '../index.js'
import { ComponentFaults } from './component-faults.js'
import { runSteps } from './real-time-generator-runner.js'
import type { ThreadsHostOptions } from './targets.js'

/** The function that applies each kind of condition. It is called only when that kind has changed. */
export type ConditionAppliers = {
  readonly [Field in keyof FaultConditions]?: (value: FaultConditions[Field], before: FaultConditions[Field]) => unknown
}

/** Its timers keep real time, and do not keep the process alive. */
const backgroundScheduler: Pick<Scheduler, 'after'> = {
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs).unref()
    return () => clearTimeout(timer)
  }
}

export class ThreadsHost implements FaultHost {
  readonly components: ComponentFaults
  readonly #runtime: ThreadsHostOptions['runtime']
  readonly #timers = new Set<() => void>()
  #applied = emptyConditions()
  #isStopped = false

  constructor(options: ThreadsHostOptions) {
    this.#runtime = options.runtime
    this.components = new ComponentFaults(options)
  }

  nowMs(): number {
    return Date.now()
  }

  /** By default the delay is in real time, so that an advance does not shorten a fault. */
  after(delayMs: number, steps: () => FaultSteps<unknown>, scheduler = backgroundScheduler): () => void {
    if (this.#isStopped) return () => {}
    const cancel = (): void => {
      cancelTimer()
      this.#timers.delete(cancelTimer)
    }
    // Errors are ignored. No caller waits for the end of a fault, and it can only fail if the runtime is stopping.
    const cancelTimer = scheduler.after(delayMs, () => void runSteps(steps()).then(cancel, cancel))
    this.#timers.add(cancelTimer)
    return cancel
  }

  async topology(_query: TopologyQuery): Promise<FaultTopology> {
    const { components } = this
    return {
      machines: components.targets.machines().map(name => ({ name, isNode: false, hasDisk: true })),
      parts: components.targets.parts().map(component => ({
        ...components.targets.placeOf(component),
        role: component.actor,
        state: components.stateOf(component.address)
      })),
      pods: []
    }
  }

  rejectionOf(action: HostAction): Promise<string | undefined> {
    return this.checkAction(action).then(
      () => undefined,
      (error: Error) => error.message
    )
  }

  /**
   * Throws if the action cannot be performed. `willBeStarted` means that the target is not running but will be started
   * first.
   */
  protected async checkAction(action: HostAction, willBeStarted = false): Promise<void> {
    if (action.act === 'pause') await this.components.checkPause(action.target)
    else if (action.act === 'kill') await this.components.checkKill(action, willBeStarted)
    else if (action.act !== 'stop') throw needsClusterError(action)
  }

  async prepare(action: HostAction): Promise<void> {
    if (needsRunningTarget(action)) await this.components.waitForRestart(action.target)
  }

  /**
   * Applies all kinds of condition concurrently, because a paused thread must be resumed before it can receive the
   * other changes.
   */
  async applyConditions(conditions: FaultConditions): Promise<void> {
    const before = this.#applied
    this.#applied = conditions
    const appliers = this.appliers()
    const applyIfChanged = <Field extends keyof FaultConditions>(field: Field): unknown =>
      JSON.stringify(before[field]) === JSON.stringify(conditions[field])
        ? undefined
        : appliers[field]?.(conditions[field], before[field])
    await Promise.all([
      ...(Object.keys(appliers) as (keyof FaultConditions)[]).map(applyIfChanged),
      this.components.applyConditions(conditions)
    ])
  }

  async perform(action: HostAction, _faultId: string): Promise<string | ActionReport> {
    if (action.act === 'kill') return this.components.kill(action)
    if (action.act === 'stop') return this.components.shutDown(action.target)
    if (action.act === 'pause') return `paused ${this.components.targets.named(action.target).kind} ${action.target}`
    throw needsClusterError(action)
  }

  record(entry: FaultEntry | ActionEntry): void {
    this.#runtime.record(entry, 'faults')
  }

  isTerminated(machine: string): boolean {
    return this.#applied.gone.includes(machine)
  }

  protected get appliedConditions(): FaultConditions {
    return this.#applied
  }

  protected appliers(): ConditionAppliers {
    const runtime = this.#runtime
    return {
      links: links => runtime.setFaults(networkFaultsOf(links, 'datagrams')),
      clocks: clocks => runtime.setClocks(clocks),
      disks: disks => setDiskConditions(runtime, disks)
    }
  }

  async hitCounts(): Promise<FaultHitCounts> {
    return {}
  }

  stop(): void {
    this.#isStopped = true
    for (const cancelTimer of this.#timers) cancelTimer()
    this.components.stop()
  }
}

const needsClusterError = ({ act }: HostAction): Error => new Error(`${act} needs a cluster`)
