// The scheduling loop takes decisions from the pure `Scheduler` and executes them. It binds pods, calls extenders,
// reports unschedulable pods and evicts the victims of preemption.

import type { Attribution, Context, Cpu, Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, lastChangeOf } from '../../client/index.js'
import { costMs, prices } from '../../costs/index.js'
import { deallocateClaim } from '../dra/device-binder.js'
import type { Extender } from '../extenders/extender.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Scheduler } from '../scheduler.js'
import type { SchedulingDecision, UnschedulableDecision } from '../scheduling-attempt-result.js'
import { ExtenderQueue } from './extender-queue.js'
import { InFlightWrites } from './in-flight-writes.js'
import { PendingPodHolds } from './pending-pod-holds.js'
import { PodBinder } from './pod-binder.js'
import { PodReporter } from './report-scheduling-results.js'
import { VictimEvictor } from './victim-evictor.js'

/** `again` resumes after a turn has used up its budget. `due` fires when a waiting pod may be retried. */
export type SchedulingTimer = 'again' | 'due'

interface SchedulingLoopOptions {
  readonly ctx: Context<unknown, SchedulingTimer>
  readonly client: ApiClient
  readonly core: Scheduler
  readonly cpu?: Cpu | undefined
  readonly extenders: readonly Extender[]
  readonly schedulerNames: readonly string[]
}

/** Follows the scheduling attempts, for the scheduler's metrics. */
export interface AttemptObserver {
  /** The loop is about to take the next pod, if there is one. */
  searching(): void
  decided(decision: SchedulingDecision): void
  bound(pod: PodInfo): void
  /** A plugin, an extender or the binding has failed. */
  failed(pod: PodInfo): void
}

/** The budget of one turn, which takes about 20 ms. Evaluating one node for one pod costs 1. */
const costPerTurnMax = 20_000
/** The fixed cost of a pod, in addition to the nodes that are evaluated for it. */
const costPerPod = 20

/**
 * Every decision follows from the pod's creation. If several changes may have let the pod fit, it is not known which
 * one did.
 */
function attributionOf(decision: SchedulingDecision): Attribution {
  const creation = lastChangeOf(decision.pod.pod)
  if (decision.kind !== 'bind' || decision.helpedBy === undefined) return { causes: [creation] }
  const causes = [creation, ...decision.helpedBy]
  return decision.helpedBy.length > 1 ? { causes, isBatch: true } : { causes }
}

export class SchedulingLoop {
  observer: AttemptObserver | undefined
  readonly #ctx: Context<unknown, SchedulingTimer>
  readonly #client: ApiClient
  readonly #core: Scheduler
  readonly #cpu: Cpu | undefined
  readonly #writes: InFlightWrites
  readonly #reporter: PodReporter
  readonly #binder: PodBinder
  readonly #evictor: VictimEvictor
  readonly #extenderQueue: ExtenderQueue
  readonly #schedulerNames: readonly string[]
  #holds: PendingPodHolds | undefined
  /** As upstream, the next pod waits until the cores have done the work for the last one. */
  #isWorking = false
  /** When the timer `due` fires, on the cluster's clock. It is infinite while the timer is not set. */
  #dueMs = Number.POSITIVE_INFINITY

  constructor({ ctx, client, core, cpu, extenders, schedulerNames }: SchedulingLoopOptions) {
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    this.#cpu = cpu
    this.#writes = new InFlightWrites(ctx, client.timing.writesInFlightMax)
    this.#schedulerNames = schedulerNames
    this.#reporter = new PodReporter(ctx, client, core, schedulerNames, (pod, message, causes) => {
      this.#holds?.reportError(pod, message, causes)
      this.observer?.failed(pod)
    })
    const onBound = (pod: PodInfo): void => this.observer?.bound(pod)
    this.#binder = new PodBinder({
      ctx,
      client,
      core,
      extenders,
      reporter: this.#reporter,
      writes: this.#writes,
      onBound
    })
    this.#evictor = new VictimEvictor(ctx, client, core, this.#reporter, (preemptor, victim, { message, causes }) =>
      this.#holds?.reportError(preemptor, `it cannot preempt pod ${victim.pod.metadata.name}: ${message}`, causes)
    )
    this.#extenderQueue = new ExtenderQueue(ctx, core, extenders, decision => this.#execute(decision))
  }

  /** Schedules as many pods as the budget of one turn allows, and sets a timer if more work remains. */
  schedulePendingPods(): void {
    // Only the leader gets here.
    if (this.#holds === undefined && this.#ctx.keepsHistory) {
      this.#holds = new PendingPodHolds(this.#ctx, this.#core, this.#schedulerNames)
      this.#core.observe(this.#holds)
    }
    const nowMs = this.#ctx.clusterMs
    for (let cost = 0; cost < costPerTurnMax;) {
      // No timer is needed in this case, because the next reply or the end of the work wakes the actor.
      if (this.#isWorking || this.#writes.isFull || this.#extenderQueue.isFull) return
      this.observer?.searching()
      const decision = this.#core.next(nowMs)
      if (decision === undefined) break
      cost += costPerPod + decision.visited
      this.#execute(decision)
      if (this.#cpu !== undefined) this.#ctx.run(this.#work(this.#cpu, decision.visited))
    }
    this.#setTimer(nowMs)
  }

  *#work(cpu: Cpu, nodeCount: number): Flow<void> {
    this.#isWorking = true
    yield* cpu.spend(costMs(prices.schedulePod) + costMs(prices.scheduleNode, undefined, nodeCount))
    this.#isWorking = false
  }

  handleDueTimer(): void {
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  #setTimer(nowMs: number): void {
    const { queue } = this.#core
    if (queue.hasNext(nowMs)) return this.#ctx.timer('again', 'monotonic', 0)
    const dueMs = queue.dueMs()
    if (dueMs === this.#dueMs) return
    this.#dueMs = dueMs
    if (dueMs === Number.POSITIVE_INFINITY) this.#ctx.cancel('due')
    else this.#ctx.timer('due', 'cluster', Math.max(0, dueMs - nowMs))
  }

  /** The flows that a decision starts inherit its causes. */
  #execute(decision: SchedulingDecision): void {
    this.observer?.decided(decision)
    const outer = this.#ctx.attribution
    if (this.#ctx.keepsHistory) this.#ctx.attribution = attributionOf(decision)
    this.#startFlows(decision)
    this.#ctx.attribution = outer
  }

  #startFlows(decision: SchedulingDecision): void {
    switch (decision.kind) {
      case 'bind':
        this.#holds?.reportBinding(decision)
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
    reporter.recordFailure(pod, message)
    this.#holds?.reportUnschedulable(decision)
    const status = reporter.buildUnschedulablePatch(decision)
    if (status !== undefined) writes.startBlocking(reporter.patchStatus(pod, status))
    if (idleClaim !== undefined) writes.start(deallocateClaim(this.#ctx, this.#client, idleClaim, decision.isLeftOver))
    for (const other of demoted) writes.start(reporter.patchStatus(other, { nominatedNodeName: '' }))
    for (const victim of victims) writes.start(this.#evictor.evict(victim, pod, nominatedNodeName ?? ''))
  }
}
