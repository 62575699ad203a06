// Deletes pods that do not tolerate their node's NoExecute taints, or whose `tolerationSeconds` have elapsed on the cluster's clock.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, type Informer, resources, type WorkQueue } from '../../client/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, semanticEqual } from '../../object/index.js'
import type { ControllerScope, ReconcileResult } from '../controller-framework.js'
import { markDisruptionTarget } from '../pods/disruption-target-condition.js'
import { planEviction, type ScheduledEviction } from './eviction-plan.js'

interface PendingEviction extends ScheduledEviction {
  readonly uid: string
  readonly isEventRecorded: boolean // Whether the "Marking for deletion" event has been recorded.
}

export class TaintEvictionController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #pods: Informer<Pod>
  readonly #nodes: Informer<Node>
  readonly #queue: WorkQueue
  readonly #pendingEvictions = new Map<string, PendingEviction>()

  /** `pods` is indexed by `node`. */
  constructor(scope: ControllerScope, pods: Informer<Pod>, nodes: Informer<Node>) {
    this.#scope = scope
    this.#pods = pods
    this.#nodes = nodes
    this.#recorder = scope.recorder('taint-eviction-controller')
    this.#queue = scope.loop({ workers: 8, reconcile: key => this.#reconcile(key) })
    const enqueue = (pod: Pod): void => this.#queue.add(objectKey(pod.metadata))
    // Skip pods on untainted nodes, which is nearly all of them. When a node is tainted, the node handler queues its pods.
    const onPodChange = (pod: Pod): void => {
      const isTainted = (nodes.store.get(pod.spec.nodeName ?? '')?.spec?.taints?.length ?? 0) > 0
      if (isTainted || (this.#pendingEvictions.size > 0 && this.#pendingEvictions.has(objectKey(pod.metadata)))) enqueue(pod)
    }
    pods.addHandler({ add: onPodChange, update: (_, pod) => onPodChange(pod), delete: onPodChange })
    const enqueueNodePods = ({ metadata }: Node): void => {
      for (const pod of pods.store.byIndex('node', metadata.name ?? '')) enqueue(pod)
    }
    nodes.addHandler({
      add: node => ((node.spec?.taints ?? []).length > 0 ? enqueueNodePods(node) : undefined),
      update: (old, node) => (semanticEqual(old.spec?.taints, node.spec?.taints) ? undefined : enqueueNodePods(node))
    })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const { ctx, client } = this.#scope
    const pod = this.#pods.store.get(key)
    const nowMs = ctx.clusterMs
    const entry = this.#pendingEvictions.get(key)
    const pending = entry?.uid === pod?.metadata.uid ? entry : undefined
    if (pod === undefined || isBeingDeleted(pod) || (pod.spec.nodeName ?? '') === '') {
      this.#pendingEvictions.delete(key)
      return 'done'
    }
    const taints = this.#nodes.store.get(pod.spec.nodeName ?? '')?.spec?.taints ?? []
    const planned = planEviction(pod, taints, pending, nowMs)
    if (planned === undefined) {
      this.#pendingEvictions.delete(key)
      if (pending !== undefined) this.#recorder.event(pod, 'Normal', 'TaintManagerEviction', `Cancelling deletion of Pod ${key}`)
      return 'done'
    }
    const isEventRecorded = pending?.isEventRecorded === true
    const isDue = planned.atMs <= nowMs
    this.#pendingEvictions.set(key, { ...planned, uid: pod.metadata.uid ?? '', isEventRecorded: isEventRecorded || isDue })
    if (!isDue) {
      this.#queue.addAfter(key, planned.atMs - nowMs, 'cluster')
      return 'done'
    }
    if (!isEventRecorded) this.#recorder.event(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${key}`)
    const marked = yield* markDisruptionTarget(this.#scope, pod, 'DeletionByTaintManager', 'Taint manager: deleting due to NoExecute taint')
    if (!marked) return 'retry'
    const result = yield* client.delete(resources.pods, pod.metadata, { preconditions: { uid: pod.metadata.uid ?? '' } })
    // The pending eviction is kept until the informer shows that the pod is being deleted.
    return result.ok || result.error.reason === 'NotFound' || result.error.reason === 'Conflict' ? 'done' : 'retry'
  }
}
