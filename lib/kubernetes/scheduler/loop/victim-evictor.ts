// Evicts the victims of preemption. Each victim gets a `DisruptionTarget` condition with the reason, and is then
// deleted.

import { type Attribution, because, type Flow } from '../../../runtime/actor/index.js'
import {
  type ApiClient,
  type ApiError,
  type ClientContext,
  isNotFound,
  lastChangeOfNamed,
  resources
} from '../../client/index.js'
import { type Condition, setCondition } from '../../object/index.js'
import { defaultSchedulerName } from '../config/profile.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Scheduler } from '../scheduler.js'
import type { PodReporter } from './report-scheduling-results.js'

type FailureListener = (preemptor: PodInfo, victim: PodInfo, error: ApiError) => void

/** `causes` are those of the scheduling decision. */
function attributePreemption(
  victim: PodInfo,
  preemptor: PodInfo,
  nodeName: string,
  { causes }: Attribution
): Attribution {
  const name = preemptor.namespace === victim.namespace ? preemptor.pod.metadata.name : preemptor.key
  const reason = `pod ${name} needed its place on ${nodeName} and had a higher priority, ${preemptor.priority} against ${victim.priority}`
  const { priorityClassName = '' } = preemptor.pod.spec
  if (priorityClassName === '') return { reason, causes }
  const priorityClass = {
    apiVersion: 'scheduling.k8s.io/v1',
    kind: 'PriorityClass',
    metadata: { name: priorityClassName }
  }
  return {
    reason: `${reason}, from PriorityClass ${priorityClassName}`,
    causes: [...causes, lastChangeOfNamed(priorityClass)]
  }
}

export class VictimEvictor {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #core: Scheduler
  readonly #reporter: PodReporter
  readonly #onFailure: FailureListener

  constructor(
    ctx: ClientContext,
    client: ApiClient,
    core: Scheduler,
    reporter: PodReporter,
    onFailure: FailureListener
  ) {
    this.#ctx = ctx
    this.#client = client
    this.#core = core
    this.#reporter = reporter
    this.#onFailure = onFailure
  }

  *evict(victim: PodInfo, preemptor: PodInfo, nodeName: string): Flow<void> {
    if (victim.terminating) return
    const { generation } = victim.pod.metadata
    const desired: Condition = {
      type: 'DisruptionTarget',
      status: 'True',
      ...(generation === undefined ? {} : { observedGeneration: generation }),
      reason: 'PreemptionByScheduler',
      message: `${preemptor.pod.spec.schedulerName ?? defaultSchedulerName}: preempting to accommodate a higher priority pod`
    }
    const before = victim.pod.status?.conditions ?? []
    const condition = setCondition(before, desired, this.#ctx.clusterMs).find(({ type }) => type === desired.type)
    if (condition !== undefined) yield* this.#reporter.patchStatus(victim, { conditions: [condition] })
    const why = attributePreemption(victim, preemptor, nodeName, this.#ctx.attribution)
    const deletion = this.#client.delete(resources.pods, victim.pod.metadata, { preconditions: { uid: victim.uid } })
    const result = yield* because(this.#ctx, why, deletion)
    if (result.ok) {
      this.#reporter.recorderFor(preemptor).event({
        regarding: victim.pod,
        related: preemptor.pod,
        type: 'Normal',
        reason: 'Preempted',
        action: 'Preempting',
        note: `Preempted by pod ${preemptor.uid} on node ${nodeName}`
      })
    } else if (!isNotFound(result)) {
      this.#core.preemptionFailed(victim.uid, preemptor.uid, this.#ctx.clusterMs)
      this.#onFailure(preemptor, victim, result.error)
      this.#ctx.log('victim not deleted', { pod: victim.key, message: result.error.message })
    }
  }
}
