// The scheduling loop takes decisions from the pure `Scheduler` and executes them. It binds pods, calls extenders,
// reports unschedulable pods and evicts the victims of preemption.

import type { Context } from '../../../runtime/actor/index.js'
import type { ApiClient } from '../../client/index.js'
import { deallocateClaim } from '../dra/device-binder.js'
import type { Extender } from '../extenders/extender.js'
import type { Scheduler } from '../scheduler.js'
import type { SchedulingDecision, UnschedulableDecision } from '../scheduling-attempt-result.js'
import { ExtenderQueue } from './extender-queue.js'
import { InFlightWrites } from './in-flight-writes.js'
import { PodBinder } from './pod-binder.js'
import { PodReporter } from './report-scheduling-results.js'
import { VictimEvictor } from './victim-evictor.js'

/** `again` resumes after a turn has used up its budget. `due` fires when a waiting pod may be retried. */
export type SchedulingTimer = 'again' | 'due'

interface SchedulingLoopOptions {
  readonly ctx: Context<unknown, SchedulingTimer>
  readonly client: ApiClient
  readonly core: Scheduler
  readonly extenders: readonly Extender[]
  readonly schedulerNames: readonly string[]
}

/** The budget of one turn, which takes about 20 ms. Evaluating one node for one pod costs 1. */
const costPerTurnMax = 20_000
/** The fixed cost of a pod, in addition to the nodes that are evaluated for it. */
const costPerPod = 20

export class SchedulingLoop {
  readonly #ctx: Context<unknown, SchedulingTimer>
  readonly #client: ApiClient
  readonly #core: Scheduler
  readonly #writes: InFlightWrites
  readonly #reporter: PodReporter
  readonly #binder: PodBinder
  readonly #evictor: VictimEvictor
  readonly #extenderQueue: ExtenderQueue
  /** When the timer `due` fires, on the cluster's clock. It is infinite while the timer is not set. */
  #dueMs = Number.POSITIVE_INFINITY

  constructor({ ctx, client, core, extenders, schedulerNames }: SchedulingLoopOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    this.#writes = new InFlightWrites(ctx)
    this.#reporter = new PodReporter(ctx, client, core, schedulerNames)
    this.#binder = new PodBinder({ ctx, client, core, extenders, reporter: this.#reporter, writes: this.#writes })
    this.#evictor = new VictimEvictor(ctx, client, core, this.#reporter)
    this.#extenderQueue = new ExtenderQueue(ctx, core, extenders, decision => this.#execute(decision))
  }

  /** Schedules as many pods as the budget of one turn allows, and sets a timer if more work remains. */
  schedulePendingPods(): void {
    const nowMs = this.#ctx.clusterMs
    for (let cost = 0; cost < costPerTurnMax; ) {
      // No timer is needed in this case, because the next reply from the API or from an extender wakes the actor.
      if (this.#writes.isFull || this.#extenderQueue.isFull) return
      const decision = this.#core.next(nowMs)
      if (decision === undefined) break
      cost += costPerPod + decision.visited
      this.#execute(decision)
    }
    this.#setTimer(nowMs)
  }

  handleDueTimer(): void {
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  #setTimer(nowMs: number): void {
    const { queue } = this.#core
    if (queue.hasNext(nowMs)) return this.#ctx.timer('again', 'real', 0)
    const dueMs = queue.dueMs()
    if (dueMs === this.#dueMs) return
    this.#dueMs = dueMs
    if (dueMs === Number.POSITIVE_INFINITY) this.#ctx.cancel('due')
    else this.#ctx.timer('due', 'cluster', Math.max(0, dueMs - nowMs))
  }

  #execute(decision: SchedulingDecision): void {
    switch (decision.kind) {
      case 'bind':
        return this.#binder.start(decision)
      case 'failed':
        return this.#writes.start(this.#reporter.reportError(decision.pod, decision.message))
      case 'whichNode':
      case 'whichVictims':
        return this.#extenderQueue.add(decision)
      case 'unschedulable':
        return this.#handleUnschedulable(decision)
    }
  }

  #handleUnschedulable(decision: UnschedulableDecision): void {
    const { pod, message, victims, nominatedNodeName, demoted, idleClaim } = decision
    const reporter = this.#reporter
    const writes = this.#writes
    reporter.recorderFor(pod).event(pod.pod, 'Warning', 'FailedScheduling', message)
    const status = reporter.buildUnschedulablePatch(decision)
    if (status !== undefined) writes.start(reporter.patchStatus(pod, status))
    if (idleClaim !== undefined) writes.start(deallocateClaim(this.#ctx, this.#client, idleClaim, decision.isLeftOver))
    for (const other of demoted) writes.start(reporter.patchStatus(other, { nominatedNodeName: '' }))
    for (const victim of victims) writes.start(this.#evictor.evict(victim, pod, nominatedNodeName ?? ''))
  }
}
