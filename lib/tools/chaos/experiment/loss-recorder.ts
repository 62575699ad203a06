// Serves `losses: true`. It records what blocks each drain, and what the workloads lack after the last step.

import type { Event, Pod, PodDisruptionBudget } from '../../../kubernetes/kinds/index.js'
import { names } from '../../../kubernetes/names/index.js'
import { objectName } from '../diagnosis/index.js'
import { isWithheld, type Withheld } from '../gaps/index.js'
import {
  type DrainBlocker,
  describeBlocker,
  describeLoss,
  findDrainBlockers,
  findLosses,
  isMovable,
  isPresent,
  type Losses,
  lossFindings,
  mergeBlockers,
  type WorkloadLoss
} from '../losses/index.js'
import type { ExperimentHost, Task } from './cluster-interface.js'
import type { DrainGuard } from './drain-step.js'
import type { ConditionResult } from './expected-condition.js'
import type { StepExecutor } from './step-executor.js'
import { readStoredObjects } from './stored-objects.js'

export class LossRecorder {
  /** This is set by `check`, and lacks the workloads whose answers are withheld. */
  losses: Losses | undefined
  readonly #host: ExperimentHost
  readonly #executor: StepExecutor
  readonly #blockers: DrainBlocker[] = []
  #workloads: readonly WorkloadLoss[] = []

  constructor(host: ExperimentHost, executor: StepExecutor) {
    this.#host = host
    this.#executor = executor
    executor.guardDrain = node => this.#guardDrain(node)
  }

  /** Call this after the last step, and before the faults are healed. `startedMs` is the time of the first step. */
  *recordEnd(startedMs: number): Task<void> {
    const desired = new Map<string, number>()
    for (const kind of [names.deployments, names.statefulSets])
      for (const object of yield* readStoredObjects(this.#host, kind))
        desired.set(objectName(object), object.spec.replicas)
    const circumstances = yield* this.#readCircumstances(startedMs)
    this.#workloads = findLosses({ ...circumstances, untilMs: this.#host.nowMs(), desired })
  }

  *check(withheld: readonly Withheld[]): Task<ConditionResult> {
    const isAnswered = ({ workload }: { readonly workload: string }): boolean => !isWithheld(workload, withheld)
    const workloads = this.#workloads.filter(isAnswered)
    const blockers = mergeBlockers(this.#blockers.filter(isAnswered))
    this.losses = { workloads, blockers }
    const text = [...blockers.map(describeBlocker), ...workloads.map(describeLoss)].join('\n')
    return { holds: lossFindings(this.losses, '').length === 0, text }
  }

  /** As kubectl does, the drain overlooks a pod that tolerates the cordon and arrives after it has begun. */
  #guardDrain(node: string): DrainGuard {
    const { tracker } = this.#executor
    const own = tracker.pods.all.filter(record => record.pod.spec.nodeName === node && isMovable(record))
    const uids = new Set(own.map(({ pod }) => pod.metadata.uid))
    return {
      isEvicted: (pod: Pod) => uids.has(pod.metadata.uid),
      isHopeless: () => tracker.findAwaitedChange() === undefined,
      onFailure: () => this.#recordBlockers(node, own.filter(isPresent))
    }
  }

  *#recordBlockers(node: string, kept: Parameters<typeof findDrainBlockers>[0]['kept']): Task<void> {
    const budgets = (yield* readStoredObjects(
      this.#host,
      names.podDisruptionBudgets
    )) as unknown as PodDisruptionBudget[]
    this.#blockers.push(...findDrainBlockers({ ...(yield* this.#readCircumstances(0)), node, kept, budgets }))
  }

  *#readCircumstances(startedMs: number) {
    const { tracker, disruptions } = this.#executor
    const events = (yield* readStoredObjects(this.#host, names.events)) as unknown as Event[]
    return {
      fromMs: disruptions[0]?.atMs ?? startedMs,
      nodes: tracker.nodes,
      records: tracker.pods.all,
      events: Map.groupBy(events, ({ involvedObject }) => involvedObject.uid)
    }
  }
}
