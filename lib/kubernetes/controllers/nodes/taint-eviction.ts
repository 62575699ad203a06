// Deletes pods that do not tolerate their node's NoExecute taints, or whose `tolerationSeconds` have elapsed on the cluster's clock.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Informer, type Recorder, resources, type WorkQueue } from '../../client/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted, objectKey, semanticEqual } from '../../object/index.js'
import type { ControllerScope, Reconciled } from '../controller.js'
import { disrupt } from '../pods/pod-disruption.js'
import { planEviction, type Scheduled } from './eviction-plan.js'

interface Waiting extends Scheduled {
  readonly uid: string
  readonly isTold: boolean // Whether the "Marking for deletion" event has been recorded.
}

export class TaintEviction {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #pods: Informer<Pod>
  readonly #nodes: Informer<Node>
  readonly #queue: WorkQueue
  readonly #waiting = new Map<string, Waiting>()

  /** `pods` is indexed by `node`. */
  constructor(scope: ControllerScope, pods: Informer<Pod>, nodes: Informer<Node>) {
    this.#scope = scope
    this.#pods = pods
    this.#nodes = nodes
    this.#recorder = scope.recorder('taint-eviction-controller')
    this.#queue = scope.loop({ workers: 8, reconcile: key => this.#reconcile(key) })
    const enqueue = (pod: Pod): void => this.#queue.add(objectKey(pod.metadata))
    // Skip pods on untainted nodes, which is nearly all of them. When a node is tainted, the node handler queues its pods.
    const changed = (pod: Pod): void => {
      const isTainted = (nodes.store.get(pod.spec.nodeName ?? '')?.spec?.taints?.length ?? 0) > 0
      if (isTainted || (this.#waiting.size > 0 && this.#waiting.has(objectKey(pod.metadata)))) enqueue(pod)
    }
    pods.addHandler({ add: changed, update: (_, pod) => changed(pod), delete: changed })
    const tainted = ({ metadata }: Node): void => {
      for (const pod of pods.store.byIndex('node', metadata.name ?? '')) enqueue(pod)
    }
    nodes.addHandler({
      add: node => ((node.spec?.taints ?? []).length > 0 ? tainted(node) : undefined),
      update: (old, node) => (semanticEqual(old.spec?.taints, node.spec?.taints) ? undefined : tainted(node))
    })
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const { ctx, client } = this.#scope
    const pod = this.#pods.store.get(key)
    const nowMs = ctx.clusterMs
    const known = this.#waiting.get(key)
    const same = known?.uid === pod?.metadata.uid ? known : undefined
    if (pod === undefined || isBeingDeleted(pod) || (pod.spec.nodeName ?? '') === '') {
      this.#waiting.delete(key)
      return 'done'
    }
    const taints = this.#nodes.store.get(pod.spec.nodeName ?? '')?.spec?.taints ?? []
    const planned = planEviction(pod, taints, same, nowMs)
    if (planned === undefined) {
      this.#waiting.delete(key)
      if (same !== undefined) this.#recorder.event(pod, 'Normal', 'TaintManagerEviction', `Cancelling deletion of Pod ${key}`)
      return 'done'
    }
    const isTold = same?.isTold === true
    const isDue = planned.atMs <= nowMs
    this.#waiting.set(key, { ...planned, uid: pod.metadata.uid ?? '', isTold: isTold || isDue })
    if (!isDue) {
      this.#queue.addAfter(key, planned.atMs - nowMs, 'cluster')
      return 'done'
    }
    if (!isTold) this.#recorder.event(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${key}`)
    const marked = yield* disrupt(this.#scope, pod, 'DeletionByTaintManager', 'Taint manager: deleting due to NoExecute taint')
    if (!marked) return 'retry'
    const result = yield* client.delete(resources.pods, pod.metadata, { preconditions: { uid: pod.metadata.uid ?? '' } })
    // The pending eviction is kept until the informer shows that the pod is being deleted.
    return result.ok || result.error.reason === 'NotFound' || result.error.reason === 'Conflict' ? 'done' : 'retry'
  }
}
