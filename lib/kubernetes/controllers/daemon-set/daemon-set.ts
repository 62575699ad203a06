// The DaemonSet controller keeps one pod running on every eligible node. This file makes the API calls. The decisions
// are in `daemon-plan.ts` and `daemon-pod.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, resources } from '../../client/index.js'
import type { DaemonSet, Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted, matchesLabels, objectKey, selectorOf, semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'
import { applyAdoptionPlan, planAdoption } from '../pods/adoption.js'
import { RevisionHistory, surplusRevisions } from '../pods/controller-revisions.js'
import { OwnedPods } from '../pods/owned-pods.js'
import { PodControl } from '../pods/pod-control.js'
import { PodExpectations } from '../pods/pod-expectations.js'
import { holdOfFailure } from '../pods/pod-holds.js'
import { nextAvailableMs } from '../pods/pod-status-predicates.js'
import { writeStatus } from '../pods/write-status.js'
import { calculateDaemonSetStatus, type DaemonSetSnapshot, planDaemonPods, planDaemonUpdate } from './daemon-plan.js'
import { buildDaemonPod, hashLabel, targetNodeOf } from './daemon-pod.js'
import { explainDeletion, holdOfDaemonSet, NodeVacancies } from './daemon-reasons.js'

export const daemonSetController: ControllerDefinition = {
  name: 'daemonset-controller',
  serviceAccount: 'daemon-set-controller',
  startTriggers: [{ resource: resources.daemonSets }],
  start: scope => new DaemonSetController(scope)
}

// One sync creates at most this many pods, and deletes at most this many. Upstream has the same limit.
const burstPods = 250
// Failed pods are replaced with a backoff. A pod that its kubelet rejects fails immediately, and so would its
// replacement.
const initialBackoffMs = 1_000
const backoffMaxMs = 900_000
/** Limits the backoff entries, which are kept per DaemonSet generation and node. The oldest entry is evicted first. */
const backoffEntriesMax = 10_000

interface Backoff {
  readonly delayMs: number
  readonly untilMs: number
}

class DaemonSetController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #failedPodBackoffs = new Map<string, Backoff>()
  readonly #vacancies = new Map<string | undefined, NodeVacancies>() // Keyed by the DaemonSet's UID.
  readonly #expectations
  readonly #podControl
  readonly #queue
  readonly #sets
  readonly #nodes
  readonly #pods
  readonly #history

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('daemonset-controller')
    this.#expectations = new PodExpectations(scope, 'StaleControllerConsistencyDaemonSet', key => this.#queue.add(key))
    this.#podControl = new PodControl(scope, this.#recorder, this.#expectations)
    this.#queue = scope.loop({
      workers: scope.options.concurrentDaemonsetSyncs,
      objectOf: key => this.#sets.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    this.#sets = scope.informer({ resource: resources.daemonSets, indexers: { namespace: indexers.namespace } })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#history = new RevisionHistory<DaemonSet>(scope, resources.daemonSets, hashLabel)
    this.#pods = new OwnedPods<DaemonSet>(scope, {
      kind: 'DaemonSet',
      owners: this.#sets,
      selects: ({ spec }, pod) => matchesLabels(selectorOf(spec.selector), pod.metadata.labels),
      queue: this.#queue
    })
    this.#history.enqueueOwnersOnChange(this.#sets, this.#queue)
    const enqueue = (set: DaemonSet): void => this.#queue.add(objectKey(set.metadata))
    const enqueueAll = (): void => {
      for (const set of this.#sets.store.values()) enqueue(set)
    }
    this.#sets.addHandler({ add: enqueue, update: (_, set) => enqueue(set), delete: enqueue })
    this.#sets.addHandler({ delete: ({ metadata }) => void this.#vacancies.delete(metadata.uid) })
    scope.endHoldsOnDeletion(this.#sets)
    this.#nodes.addHandler({
      add: enqueueAll,
      delete: enqueueAll,
      update: (old, node) => (hasSameLabelsAndTaints(old, node) ? undefined : enqueueAll())
    })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const set = this.#sets.store.get(key)
    if (set === undefined) return 'done'
    // The revisions of a terminating DaemonSet may be deleted before its pods, so its status can no longer be computed
    // correctly.
    if (isBeingDeleted(set)) {
      this.#scope.holds.set(set, undefined)
      return 'done'
    }
    if (selectsAllPods(set)) {
      const message = 'This daemon set is selecting all pods. A non-empty selector is required.'
      this.#recorder.event(set, 'Warning', 'SelectingAll', message)
      return 'done'
    }
    if (this.#expectations.isCacheStale(set)) return 'retry'
    const revisions = yield* this.#history.listOwned(set)
    const newest = revisions === undefined ? undefined : yield* this.#history.ensureCurrent(set, revisions)
    if (revisions === undefined || newest === undefined) return 'retry'
    const hash = newest.revision.metadata.labels?.[hashLabel] ?? ''
    const managesPods = this.#expectations.areMet(set)
    const snapshot = yield* this.#takeSnapshot(set, hash)
    if (snapshot === undefined) return 'retry'
    if (!managesPods) return (yield* this.#updateStatus(snapshot, newest.collisionCount, false)) ? 'done' : 'retry'
    const isDone = yield* this.#manage(snapshot)
    if (!(yield* this.#updateStatus(snapshot, newest.collisionCount, true)) || !isDone) return 'retry'
    const liveHashes = new Set(snapshot.pods.map(({ metadata }) => metadata.labels?.[hashLabel]))
    const old = revisions.filter(({ metadata }) => metadata.name !== newest.revision.metadata.name)
    const surplus = surplusRevisions(set, old, ({ metadata }) => liveHashes.has(metadata.labels?.[hashLabel]))
    return (yield* this.#history.remove(set, surplus)) ? 'done' : 'retry'
  }

  *#takeSnapshot(set: DaemonSet, hash: string): Flow<DaemonSetSnapshot | undefined> {
    const plan = planAdoption(set, this.#pods.claimable(set))
    const pods = yield* applyAdoptionPlan(this.#scope, set, resources.daemonSets, resources.pods, plan)
    if (pods === undefined) return undefined
    return { set, pods, hash, nodes: [...this.#nodes.store.values()], nowMs: this.#scope.ctx.clusterMs }
  }

  /** Creates and deletes pods according to the plan. Returns false if any request failed. */
  *#manage(snapshot: DaemonSetSnapshot): Flow<boolean> {
    const { set } = snapshot
    const plan = planDaemonPods(snapshot, pod => this.#mayReplace(set, pod))
    for (const { metadata, spec, status } of plan.terminated) {
      const failed = status?.phase === 'Failed'
      const [reason, outcome, action] = failed
        ? ['FailedDaemonPod', 'failed', 'kill']
        : ['SucceededDaemonPod', 'succeeded', 'delete']
      const message = `Found ${outcome} daemon pod ${metadata.namespace}/${metadata.name} on node ${spec.nodeName}, will try to ${action} it`
      this.#recorder.event(set, failed ? 'Warning' : 'Normal', reason as string, message)
    }
    const isIdle = plan.create.length + plan.remove.length === 0
    const { create, remove } = isIdle ? planDaemonUpdate(snapshot) : plan
    const nodes = create.slice(0, burstPods)
    const { keepsHistory } = this.#scope.ctx
    const nodeOf = (name: string): Node | undefined => this.#nodes.store.get(name)
    const vacancies = keepsHistory ? this.#vacanciesOf(set).update(snapshot, create, nodeOf) : undefined
    const buildPod = (index: number) => buildDaemonPod(set, nodes[index] as string, snapshot.hash)
    // The reasons rest on the nodes as the plan saw them, so they are computed before any request.
    const explain = (pod: Pod) => explainDeletion(snapshot, pod, nodeOf, plan.duplicates.has(pod))
    const removals = new Map(remove.slice(0, burstPods).map(pod => [pod, explain(pod)]))
    const created = yield* this.#podControl.create(
      set,
      nodes.length,
      buildPod,
      index => vacancies?.get(nodes[index] as string) ?? {}
    )
    const deleted = yield* this.#podControl.remove(set, remove.slice(0, burstPods), pod => removals.get(pod) ?? {})
    const failure = created.failure ?? deleted.failure
    if (keepsHistory)
      this.#scope.holds.set(set, failure === undefined ? holdOfDaemonSet(snapshot) : holdOfFailure(failure))
    return failure === undefined
  }

  #vacanciesOf({ metadata }: DaemonSet): NodeVacancies {
    const vacancies = this.#vacancies.get(metadata.uid) ?? new NodeVacancies()
    // The DaemonSet may have been deleted during its sync.
    if (this.#sets.store.get(objectKey(metadata))?.metadata.uid === metadata.uid)
      this.#vacancies.set(metadata.uid, vacancies)
    return vacancies
  }

  /**
   * Returns whether the backoff for replacing a failed pod has expired. If so, it doubles the backoff for the next
   * failure on the same node.
   */
  #mayReplace(set: DaemonSet, pod: Pod): boolean {
    const nowMs = this.#scope.ctx.clusterMs
    const key = `${set.metadata.uid}/${set.status?.observedGeneration}/${targetNodeOf(pod)}`
    const backoff = this.#failedPodBackoffs.get(key)
    if (backoff !== undefined && nowMs < backoff.untilMs) {
      this.#queue.addAfter(objectKey(set.metadata), backoff.untilMs - nowMs, 'cluster')
      return false
    }
    // The backoff is reset after a long period without failures.
    const shouldReset = backoff === undefined || nowMs > backoff.untilMs + 2 * backoffMaxMs
    const delayMs = shouldReset ? initialBackoffMs : Math.min(backoffMaxMs, backoff.delayMs * 2)
    this.#failedPodBackoffs.delete(key)
    this.#failedPodBackoffs.set(key, { delayMs, untilMs: nowMs + delayMs })
    for (const oldest of this.#failedPodBackoffs.keys())
      if (this.#failedPodBackoffs.size > backoffEntriesMax) this.#failedPodBackoffs.delete(oldest)
    return true
  }

  *#updateStatus(
    snapshot: DaemonSetSnapshot,
    collisionCount: number | undefined,
    hasManagedPods: boolean
  ): Flow<boolean> {
    const { set, pods, nowMs } = snapshot
    const dueMs = nextAvailableMs(pods, set.spec.minReadySeconds ?? 0, nowMs)
    if (dueMs !== undefined) this.#queue.addAwaited(objectKey(set.metadata), dueMs - nowMs)
    const status = calculateDaemonSetStatus(snapshot, collisionCount)
    const { conditions, observedGeneration } = set.status ?? {}
    if (!hasManagedPods && observedGeneration !== undefined) status.observedGeneration = observedGeneration
    const next = conditions === undefined ? status : { ...status, conditions }
    if (semanticEqual(next, set.status)) return true
    return yield* writeStatus(this.#expectations.statusClientOf(set), resources.daemonSets, set, next)
  }
}

const selectsAllPods = ({ spec }: DaemonSet): boolean =>
  Object.keys(spec.selector.matchLabels ?? {}).length === 0 && (spec.selector.matchExpressions ?? []).length === 0

/** Compares the node fields that affect pod placement, so that heartbeats do not trigger a sync. */
const hasSameLabelsAndTaints = (a: Node, b: Node): boolean =>
  semanticEqual(a.metadata.labels, b.metadata.labels) && semanticEqual(a.spec?.taints, b.spec?.taints)
