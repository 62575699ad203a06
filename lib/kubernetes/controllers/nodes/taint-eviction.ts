// Deletes pods that do not tolerate their node's NoExecute taints, or whose `tolerationSeconds` have elapsed on the
// cluster's clock.
//
// Like upstream's, this controller reacts to changes instead of reconciling by level. It considers a pod only when the
// pod appears, or when its tolerations or its node's NoExecute taints change. So an eviction that fails is not repeated
// until then.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type EventRecorder, type Informer, resources, type WorkQueue } from '../../client/index.js'
import type { Node, Pod, Taint } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, semanticEqual } from '../../object/index.js'
import type { ControllerScope, ReconcileResult } from '../controller-framework.js'
import { markDisruptionTarget } from '../pods/disruption-target-condition.js'
import type { Failure } from '../reasons.js'
import { planEviction } from './eviction-plan.js'
import {
  deadlineOf,
  type EvictionDeadline,
  holdOfEviction,
  holdOfFailedEviction,
  taintEvictionAuthor
} from './node-reasons.js'

interface PendingEviction extends EvictionDeadline {
  readonly metadata: Pod['metadata']
}

const attemptsMax = 5 // This and the pause between attempts are upstream's.
const retryMs = 10

const noExecuteTaintsOf = (node: Node | undefined): readonly Taint[] =>
  node?.spec?.taints?.filter(({ effect }) => effect === 'NoExecute') ?? []

export class TaintEvictionController {
  readonly #scope: ControllerScope
  readonly #client: ApiClient
  readonly #recorder: EventRecorder
  readonly #pods: Informer<Pod>
  readonly #nodes: Informer<Node>
  readonly #queue: WorkQueue
  /** The keys that are queued because of a change, and not only by their timer. */
  readonly #changedPods = new Set<string>()
  readonly #pendingEvictions = new Map<string, PendingEviction>()

  /** `pods` is indexed by `node`. */
  constructor(scope: ControllerScope, pods: Informer<Pod>, nodes: Informer<Node>) {
    this.#scope = scope
    this.#client = scope.client.withOwnRateLimit()
    this.#pods = pods
    this.#nodes = nodes
    this.#recorder = scope.recorder(taintEvictionAuthor, this.#client)
    // Upstream evicts all due pods at the same time.
    this.#queue = scope.loop({ workers: this.#client.timing.writesInFlightMax, reconcile: key => this.#reconcile(key) })
    const enqueue = (pod: Pod): void => {
      this.#changedPods.add(objectKey(pod.metadata))
      this.#queue.add(objectKey(pod.metadata))
    }
    // Skip pods on untainted nodes, which is nearly all of them. When a node is tainted, the node handler queues its
    // pods.
    const isAffected = (pod: Pod): boolean =>
      noExecuteTaintsOf(nodes.store.get(pod.spec.nodeName ?? '')).length > 0 ||
      (this.#pendingEvictions.size > 0 && this.#pendingEvictions.has(objectKey(pod.metadata)))
    const onPodChange = (pod: Pod): void => (isAffected(pod) ? enqueue(pod) : undefined)
    pods.addHandler({
      add: onPodChange,
      update: (old, pod) => (isAffected(pod) && hasRelevantChange(old, pod) ? enqueue(pod) : undefined),
      delete(pod) {
        scope.holds.set(pod, undefined)
        onPodChange(pod)
      }
    })
    const onNodeChange = (old: Node | undefined, node: Node): void => {
      if (old !== undefined && semanticEqual(noExecuteTaintsOf(old), noExecuteTaintsOf(node))) return
      if (old === undefined && noExecuteTaintsOf(node).length === 0 && this.#pendingEvictions.size === 0) return
      for (const pod of pods.store.byIndex('node', node.metadata.name ?? '')) enqueue(pod)
    }
    nodes.addHandler({ add: node => onNodeChange(undefined, node), update: onNodeChange })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    if (this.#changedPods.delete(key)) this.#schedule(key)
    const pending = this.#pendingEvictions.get(key)
    if (pending === undefined) return 'done'
    const remainingMs = pending.atMs - this.#scope.ctx.clusterMs
    if (remainingMs > 0) {
      this.#queue.addAfter(key, remainingMs, 'cluster')
      return 'done'
    }
    this.#pendingEvictions.delete(key)
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: pending.metadata }
    this.#scope.holds.set(pod, undefined)
    this.#scope.ctx.attribution = pending.why
    this.#recordEvent(pending, `Marking for deletion Pod ${key}`)
    let failure = yield* this.#evict(pending)
    for (let attempts = 1; failure !== undefined && attempts < attemptsMax; attempts++) {
      yield* sleep('monotonic', retryMs)
      failure = yield* this.#evict(pending)
    }
    if (failure !== undefined && this.#pods.store.get(key)?.metadata.uid === pod.metadata.uid)
      this.#scope.holds.set(pod, holdOfFailedEviction(failure))
    return 'done'
  }

  #schedule(key: string): void {
    const pod = this.#pods.store.get(key)
    if (this.#pendingEvictions.get(key)?.metadata.uid !== pod?.metadata.uid) this.#cancel(key)
    const node = this.#nodes.store.get(pod?.spec.nodeName ?? '')
    // The evictions from a deleted node stay scheduled.
    if (pod === undefined || node === undefined) return
    const scheduledMs = this.#pendingEvictions.get(key)?.atMs
    const taints = noExecuteTaintsOf(node)
    const atMs = planEviction(pod, taints, scheduledMs, this.#scope.ctx.clusterMs)
    if (atMs !== scheduledMs) this.#cancel(key)
    if (atMs !== scheduledMs && atMs !== undefined)
      this.#pendingEvictions.set(key, { metadata: pod.metadata, ...deadlineOf(pod, node, taints, atMs) })
    const hold = holdOfEviction(pod, node, taints, this.#pendingEvictions.get(key))
    this.#scope.holds.set(pod, isBeingDeleted(pod) ? undefined : hold)
  }

  #cancel(key: string): void {
    const pending = this.#pendingEvictions.get(key)
    if (pending === undefined) return
    this.#pendingEvictions.delete(key)
    this.#recordEvent(pending, `Cancelling deletion of Pod ${key}`)
  }

  /** As upstream, the Event has no UID, so `kubectl describe pod` does not show it. */
  #recordEvent({ metadata: { namespace = '', name = '' } }: PendingEviction, message: string): void {
    this.#recorder.event({ apiVersion: 'v1', kind: 'Pod', namespace, name }, 'Normal', 'TaintManagerEviction', message)
  }

  /** Makes one attempt. Returns the failure, if there is one. */
  *#evict({ metadata }: PendingEviction): Flow<Failure | undefined> {
    const client = this.#client
    const found = yield* client.get(resources.pods, metadata)
    if (!found.ok) return found.error.reason === 'NotFound' ? undefined : found.error
    const pod = found.value
    if (pod.metadata.uid !== metadata.uid) return undefined
    const failure = yield* markDisruptionTarget(
      { ctx: this.#scope.ctx, client },
      pod,
      'DeletionByTaintManager',
      'Taint manager: deleting due to NoExecute taint'
    )
    if (failure !== undefined) return failure
    const result = yield* client.delete(resources.pods, pod.metadata, {
      preconditions: { uid: pod.metadata.uid ?? '' }
    })
    return result.ok || ['NotFound', 'Conflict'].includes(result.error.reason) ? undefined : result.error
  }
}

const hasRelevantChange = (old: Pod, pod: Pod): boolean =>
  old.metadata.uid !== pod.metadata.uid ||
  old.spec.nodeName !== pod.spec.nodeName ||
  !semanticEqual(old.spec.tolerations, pod.spec.tolerations)
