// Runs the binding cycle of a pod. It prepares the pod's volumes and devices, binds the pod through an extender or the
// API, and reports the result to the scheduler's cache.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, isNotFound } from '../../client/index.js'
import type { Extender } from '../extenders/extender.js'
import type { PodInfo } from '../framework/pod-info.js'
import { preBind } from '../pre-bind.js'
import type { Scheduler } from '../scheduler.js'
import type { BindDecision } from '../scheduling-attempt-result.js'
import type { InFlightWrites } from './in-flight-writes.js'
import type { PodReporter } from './report-scheduling-results.js'

interface PodBinderDependencies {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly core: Scheduler
  readonly extenders: readonly Extender[]
  readonly reporter: PodReporter
  readonly writes: InFlightWrites
  readonly onBound: (pod: PodInfo) => void
}

export class PodBinder {
  readonly #dependencies: PodBinderDependencies

  constructor(dependencies: PodBinderDependencies) {
    this.#dependencies = dependencies
  }

  start(decision: BindDecision): void {
    const { ctx, writes } = this.#dependencies
    const { volumes, devices } = decision
    // Another component may need minutes to prepare volumes or devices, so that wait does not count as a write.
    if (volumes !== undefined || devices?.timeoutMs !== undefined) ctx.run(this.#prepareAndBind(decision))
    else writes.start(devices === undefined ? this.#bind(decision) : this.#prepareAndBind(decision))
  }

  *#prepareAndBind(decision: BindDecision): Flow<void> {
    const { ctx, client, core, reporter, writes } = this.#dependencies
    const { pod, nodeName } = decision
    // The nomination shows autoscalers, and a scheduler that takes over, which node the pod is expected on.
    if (core.cluster.gates.has('NominatedNodeNameForExpectation'))
      yield* reporter.patchStatus(pod, { nominatedNodeName: nodeName })
    const error = yield* preBind({ ctx, client, cluster: core.cluster, recorder: reporter.recorderFor(pod) }, decision)
    if (error === undefined) return writes.start(this.#bind(decision))
    core.bindFailed(pod.uid, ctx.clusterMs)
    yield* reporter.reportError(pod, error)
  }

  *#bind({ pod, nodeName }: BindDecision): Flow<void> {
    const { ctx, client, core, reporter } = this.#dependencies
    const target = { ...pod.pod.metadata, uid: pod.uid }
    const startedMs = ctx.clusterMs
    const extenderResult = yield* this.#bindThroughExtender(pod, nodeName)
    if (typeof extenderResult === 'string') {
      core.bindFailed(pod.uid, ctx.clusterMs)
      return yield* reporter.reportError(pod, `binding rejected: ${extenderResult}`)
    }
    const result = extenderResult ? ({ ok: true } as const) : yield* client.bind(target, nodeName)
    if (result.ok) {
      core.bound(pod.uid)
      this.#dependencies.onBound(pod)
      // The Event is dated at the start of the binding, because the kubelet may already have started the pod.
      reporter.recorderFor(pod).event({
        regarding: pod.pod,
        type: 'Normal',
        reason: 'Scheduled',
        action: 'Binding',
        note: `Successfully assigned ${pod.key} to ${nodeName}`,
        atMs: startedMs
      })
      return
    }
    // As upstream, the pod is forgotten even if the binding may have been stored.
    core.bindFailed(pod.uid, ctx.clusterMs)
    if (isNotFound(result)) return // The pod was deleted, which the informer will report.
    const { message, causes } = result.error
    yield* reporter.reportError(pod, `binding rejected: running Bind plugin "DefaultBinder": ${message}`, causes)
  }

  /** Returns true if an extender bound the pod, false if the scheduler must bind it, or an extender's error message. */
  *#bindThroughExtender(pod: PodInfo, nodeName: string): Flow<boolean | string> {
    for (const extender of this.#dependencies.extenders) {
      if (extender.bind === undefined || !extender.isInterested(pod)) continue
      const error = yield* extender.bind(pod, nodeName)
      if (error === undefined) return true
      if (!extender.isIgnorable) return error
    }
    return false
  }
}
