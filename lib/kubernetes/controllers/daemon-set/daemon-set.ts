// The DaemonSet controller keeps one pod running on every eligible node. This file makes the API calls. The decisions
// are in `daemon-plan.ts` and `daemon-pod.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, resources } from '../../client/index.js'
import type { DaemonSet, Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted, matchesLabels, objectKey, selectorOf, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { claim, planClaim } from '../pods/claim.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { PodControl } from '../pods/pod-control.js'
import { nextAvailableMs } from '../pods/pod-state.js'
import { RevisionHistory, surplusRevisions } from '../pods/revisions.js'
import { type DaemonView, daemonStatus, planDaemons, planDaemonUpdate } from './daemon-plan.js'
import { daemonPod, hashLabel, nodeOf } from './daemon-pod.js'

export const daemonSetController: ControllerDefinition = {
  name: 'daemonset-controller',
  interests: [{ resource: resources.daemonSets }],
  needs: [],
  start: scope => new DaemonSetController(scope)
}

const burstPods = 250 // The maximum number of pods created or deleted in one sync. Upstream has the same limit.
// Failed pods are replaced with a backoff. A pod that its kubelet rejects fails immediately, and so would its replacement.
const failedDelayMs = 1_000
const failedDelayMaxMs = 900_000
const failuresMax = 10_000 // Limits the backoff entries, which are kept per DaemonSet and node. The oldest entry is evicted first.

interface Failures {
  readonly delayMs: number
  readonly untilMs: number
}

class DaemonSetController {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #failures = new Map<string, Failures>()
  readonly #control
  readonly #queue
  readonly #sets
  readonly #nodes
  readonly #pods
  readonly #history

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('daemonset-controller')
    this.#control = new PodControl(scope, this.#recorder)
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#sets = scope.informer({ resource: resources.daemonSets, indexers: { namespace: indexers.namespace } })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#history = new RevisionHistory<DaemonSet>(scope, resources.daemonSets, hashLabel)
    this.#pods = new OwnedPods<DaemonSet>(scope, {
      kind: 'DaemonSet',
      owners: this.#sets,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels),
      queue: this.#queue
    })
    this.#history.wake(this.#sets, this.#queue)
    const enqueue = (set: DaemonSet): void => this.#queue.add(objectKey(set.metadata))
    const enqueueAll = (): void => {
      for (const set of this.#sets.store.values()) enqueue(set)
    }
    this.#sets.addHandler({ add: enqueue, update: (_, set) => enqueue(set), delete: enqueue })
    this.#nodes.addHandler({ add: enqueueAll, delete: enqueueAll, update: (old, node) => (isLike(old, node) ? undefined : enqueueAll()) })
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const set = this.#sets.store.get(key)
    if (set === undefined) return 'done'
    // The revisions of a terminating DaemonSet may be deleted before its pods, so its status can no longer be computed correctly.
    if (isBeingDeleted(set)) return 'done'
    if (isVast(set)) {
      const message = 'This daemon set is selecting all pods. A non-empty selector is required.'
      this.#recorder.event(set, 'Warning', 'SelectingAll', message)
      return 'done'
    }
    const revisions = yield* this.#history.of(set)
    const newest = revisions === undefined ? undefined : yield* this.#history.current(set, revisions)
    if (revisions === undefined || newest === undefined) return 'retry'
    const hash = newest.revision.metadata.labels?.[hashLabel] ?? ''
    const view = yield* this.#look(set, hash)
    if (view === undefined) return 'retry'
    const isDone = yield* this.#manage(view)
    if (!(yield* this.#updateStatus(view, newest.collisionCount)) || !isDone) return 'retry'
    const live = new Set(view.pods.map(({ metadata }) => metadata.labels?.[hashLabel]))
    const old = revisions.filter(({ metadata }) => metadata.name !== newest.revision.metadata.name)
    const surplus = surplusRevisions(set, old, ({ metadata }) => live.has(metadata.labels?.[hashLabel]))
    return (yield* this.#history.remove(surplus)) ? 'done' : 'retry'
  }

  *#look(set: DaemonSet, hash: string): Flow<DaemonView | undefined> {
    const plan = planClaim(set, this.#pods.claimable(set))
    const pods = yield* claim(this.#scope, set, resources.daemonSets, resources.pods, plan)
    if (pods === undefined) return undefined
    return { set, pods, hash, nodes: [...this.#nodes.store.values()], nowMs: this.#scope.ctx.clusterMs }
  }

  /** Creates and deletes pods according to the plan. Returns false if any request failed. */
  *#manage(view: DaemonView): Flow<boolean> {
    const { set } = view
    const first = planDaemons(view, pod => this.#mayReplace(set, pod))
    for (const { metadata, spec, status } of first.over) {
      const failed = status?.phase === 'Failed'
      const [reason, what, deed] = failed ? ['FailedDaemonPod', 'failed', 'kill'] : ['SucceededDaemonPod', 'succeeded', 'delete']
      const message = `Found ${what} daemon pod ${metadata.namespace}/${metadata.name} on node ${spec.nodeName}, will try to ${deed} it`
      this.#recorder.event(set, failed ? 'Warning' : 'Normal', reason as string, message)
    }
    const isIdle = first.create.length + first.remove.length === 0
    const { create, remove } = isIdle ? planDaemonUpdate(view) : first
    const nodes = create.slice(0, burstPods)
    const made = yield* this.#control.create(set, nodes.length, index => daemonPod(set, nodes[index] as string, view.hash))
    const gone = yield* this.#control.remove(set, remove.slice(0, burstPods))
    return made.failure === undefined && gone.failure === undefined
  }

  /**
   * Returns whether the backoff for replacing a failed pod has expired. If so, it doubles the backoff for the next
   * failure on the same node.
   */
  #mayReplace(set: DaemonSet, pod: Pod): boolean {
    const nowMs = this.#scope.ctx.clusterMs
    const key = `${set.metadata.uid}/${set.status?.observedGeneration}/${nodeOf(pod)}`
    const known = this.#failures.get(key)
    if (known !== undefined && nowMs < known.untilMs) {
      this.#queue.addAfter(objectKey(set.metadata), known.untilMs - nowMs, 'cluster')
      return false
    }
    // The backoff is reset after a long period without failures.
    const isOld = known === undefined || nowMs > known.untilMs + 2 * failedDelayMaxMs
    const delayMs = isOld ? failedDelayMs : Math.min(failedDelayMaxMs, known.delayMs * 2)
    this.#failures.delete(key)
    this.#failures.set(key, { delayMs, untilMs: nowMs + delayMs })
    for (const oldest of this.#failures.keys()) if (this.#failures.size > failuresMax) this.#failures.delete(oldest)
    return true
  }

  *#updateStatus(view: DaemonView, collisionCount: number | undefined): Flow<boolean> {
    const { set, pods, nowMs } = view
    const dueMs = nextAvailableMs(pods, set.spec.minReadySeconds ?? 0, nowMs)
    if (dueMs !== undefined) this.#queue.addAwaited(objectKey(set.metadata), dueMs - nowMs)
    const status = daemonStatus(view, collisionCount)
    const { conditions } = set.status ?? {}
    const next = conditions === undefined ? status : { ...status, conditions }
    if (semanticEqual(next, set.status)) return true
    const result = yield* this.#scope.client.updateStatus(resources.daemonSets, { ...set, status: next })
    return result.ok || result.error.reason === 'NotFound'
  }
}

const isVast = ({ spec }: DaemonSet): boolean =>
  Object.keys(spec.selector.matchLabels ?? {}).length === 0 && (spec.selector.matchExpressions ?? []).length === 0

/** Compares the node fields that affect pod placement, so that heartbeats do not trigger a sync. */
const isLike = (a: Node, b: Node): boolean =>
  semanticEqual(a.metadata.labels, b.metadata.labels) && semanticEqual(a.spec?.taints, b.spec?.taints)
