// The pod garbage collector deletes pods that no other component will: excess terminated pods, pods on nodes that are
// gone or out of service, and terminating pods that were never scheduled. A pod that is not yet terminal is marked as
// Failed first.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { markDisruptionTarget, markPodFailed } from '../pods/disruption-target-condition.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'
import { type PodToCollect, planPodGc } from './pod-gc-plan.js'
import { explainCollection } from './pod-gc-reasons.js'

export const podGcController: ControllerDefinition = {
  name: 'pod-garbage-collector',
  queueName: 'orphaned_pods_nodes',
  startTriggers: [{ resource: resources.pods }],
  start: scope => new PodGcController(scope)
}

const sweepKey = 'sweep'

const isDeletedConcurrently = ({ why }: PodToCollect): boolean => why === 'terminated' || why === 'out of service'

class PodGcController {
  readonly #scope: ControllerScope
  readonly #pods
  readonly #nodes
  readonly #queue
  readonly #missingNodes = new Map<string, { readonly sinceMs: number; gone: boolean }>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#pods = scope.informer({ resource: resources.pods })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#queue = scope.loop({ workers: 1, reconcile: () => this.#sweep() })
    this.#queue.add(sweepKey)
  }

  *#sweep(): Flow<ReconcileResult> {
    const { options, client } = this.#scope
    yield* this.#verifyNodes()
    const isGone = (name: string): boolean => this.#missingNodes.get(name)?.gone === true
    const toCollect = planPodGc([...this.#pods.store.values()], options.terminatedPodsMax, isGone, name =>
      this.#nodes.store.get(name)
    )
    const collect = (candidate: PodToCollect): Flow<void> => {
      const node = this.#nodes.store.get(candidate.pod.spec.nodeName ?? '')
      const why = explainCollection(candidate, node, options.terminatedPodsMax)
      return this.#scope.because(why, this.#forceDelete(candidate))
    }
    const concurrent = toCollect.filter(isDeletedConcurrently)
    while (concurrent.length > 0)
      yield* this.#scope.all(concurrent.splice(0, client.timing.writesInFlightMax).map(collect))
    for (const candidate of toCollect) if (!isDeletedConcurrently(candidate)) yield* collect(candidate)
    // A failed deletion waits for the next sweep.
    this.#scope.addPeriodic(this.#queue, sweepKey, options.podGcPeriodMs, 'cluster')
    return 'done'
  }

  /**
   * Marks a node as gone once it has been missing from the cache for the quarantine period and a live read confirms
   * that it does not exist.
   */
  *#verifyNodes(): Flow<void> {
    const { ctx, client, options } = this.#scope
    const referencedNodes = new Set([...this.#pods.store.values()].map(({ spec }) => spec.nodeName ?? ''))
    referencedNodes.delete('')
    for (const name of this.#missingNodes.keys())
      if (!referencedNodes.has(name) || this.#nodes.store.get(name) !== undefined) this.#missingNodes.delete(name)
    for (const name of referencedNodes) {
      if (this.#nodes.store.get(name) !== undefined) continue
      const missing = this.#missingNodes.getOrInsert(name, { sinceMs: ctx.clusterMs, gone: false })
      if (missing.gone || ctx.clusterMs < missing.sinceMs + options.orphanQuarantineMs) continue
      const live = yield* client.get(resources.nodes, { name })
      if (!live.ok && live.error.reason === 'NotFound') missing.gone = true
    }
  }

  *#forceDelete({ pod, why }: PodToCollect): Flow<void> {
    const { client, ctx } = this.#scope
    if (!isPodTerminal(pod)) {
      const failure =
        why === 'orphaned'
          ? yield* markDisruptionTarget(this.#scope, pod, 'DeletionByPodGC', 'PodGC: node no longer exists', {
              phase: 'Failed'
            })
          : yield* markPodFailed(this.#scope, pod)
      if (failure !== undefined) return
    }
    ctx.log('pod ended', { namespace: pod.metadata.namespace, name: pod.metadata.name, why })
    const deletion = { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid ?? '' } }
    yield* client.delete(resources.pods, pod.metadata, deletion)
  }
}
