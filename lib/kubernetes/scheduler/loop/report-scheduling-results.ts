// Reports the results of scheduling to users, through Events and the status of pods.

import { type Cause, type Flow, machineOf } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, EventSeriesRecorder, isNotFound, resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { type Condition, setCondition } from '../../object/index.js'
import { defaultSchedulerName } from '../config/profile.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Scheduler } from '../scheduler.js'
import type { UnschedulableDecision } from '../scheduling-attempt-result.js'

type StatusPatch = { readonly conditions?: readonly Condition[]; readonly nominatedNodeName?: string }
type ErrorListener = (pod: PodInfo, message: string, causes: readonly Cause[] | undefined) => void

export class PodReporter {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #core: Scheduler
  readonly #onError: ErrorListener
  readonly #recorders: ReadonlyMap<string, EventSeriesRecorder>

  constructor(
    ctx: ClientContext,
    client: ApiClient,
    core: Scheduler,
    schedulerNames: readonly string[],
    onError: ErrorListener
  ) {
    this.#onError = onError
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    const eventClient = client.withOwnRateLimit()
    this.#recorders = new Map(
      schedulerNames.map(component => [
        component,
        new EventSeriesRecorder(ctx, eventClient, component, machineOf(ctx.self))
      ])
    )
  }

  /** Returns the recorder whose Events name the pod's `schedulerName` as their source. */
  recorderFor({ pod }: PodInfo): EventSeriesRecorder {
    return this.#recorders.get(pod.spec.schedulerName ?? defaultSchedulerName) as EventSeriesRecorder
  }

  recordFailure(pod: PodInfo, note: string): void {
    const failure = { type: 'Warning', reason: 'FailedScheduling', action: 'Scheduling' } as const
    this.recorderFor(pod).event({ ...failure, regarding: pod.pod, note })
  }

  /** Reports that an attempt failed because of an error, and not because no node fits. */
  *reportError(pod: PodInfo, message: string, causes?: readonly Cause[]): Flow<void> {
    this.#onError(pod, message, causes)
    this.#ctx.log('binding failed', { pod: pod.key, message })
    this.recordFailure(pod, message)
    const condition = this.#buildUnscheduledCondition(pod.pod, 'SchedulerError', message)
    const clearedNomination = this.#core.cluster.gates.has('NominatedNodeNameForExpectation') && {
      nominatedNodeName: ''
    }
    if (condition || clearedNomination)
      yield* this.patchStatus(pod, { ...(condition && { conditions: [condition] }), ...clearedNomination })
  }

  /** Returns undefined if the pod's status needs no change. */
  buildUnschedulablePatch({ pod, message, nominatedNodeName }: UnschedulableDecision): StatusPatch | undefined {
    const latest = this.#core.queue.get(pod.uid)?.pod.pod ?? pod.pod
    const condition = this.#buildUnscheduledCondition(latest, 'Unschedulable', message)
    if (condition === undefined && nominatedNodeName === undefined) return undefined
    return {
      ...(condition === undefined ? {} : { conditions: [condition] }),
      ...(nominatedNodeName === undefined ? {} : { nominatedNodeName })
    }
  }

  *patchStatus(pod: PodInfo, status: StatusPatch): Flow<void> {
    // The uid prevents the patch from changing a newer pod that has the same name.
    const patch = { metadata: { uid: pod.uid }, status }
    const result = yield* this.#client.patch(resources.pods, pod.pod.metadata, patch, {
      type: 'strategic',
      subresource: 'status'
    })
    if (!result.ok && !isNotFound(result))
      this.#ctx.log('status not written', { pod: pod.key, message: result.error.message })
  }

  /** Returns the condition `PodScheduled=False`, or undefined if the pod already has an equal one. */
  #buildUnscheduledCondition(
    { metadata: { generation }, status }: Pod,
    reason: string,
    message: string
  ): Condition | undefined {
    const desired: Condition = { type: 'PodScheduled', status: 'False', reason, message }
    if (generation !== undefined && generation > 0) desired.observedGeneration = generation
    const before = status?.conditions ?? []
    const after = setCondition(before, desired, this.#ctx.clusterMs)
    return after === before ? undefined : after.find(({ type }) => type === 'PodScheduled')
  }
}
