// The queue of pods that have no node yet (upstream's PriorityQueue). It is pure, so every call passes in the time.
//
// Each pod is in exactly one state:
// - ready, ordered by priority and then by waiting time;
// - backing off;
// - unschedulable, until an event occurs that may help it, or for five minutes at most;
// - gated, until its scheduling gates are removed and the objects that it needs exist;
// - taken by `pop`, and not returned again until the caller hands it back.
//
// As in upstream 1.34 (SchedulerPopFromBackoffQ), a pod that backs off because no node fitted is popped early if no pod
// is ready. A pod that backs off after an error is not.

import { Heap, type HeapMember } from '../../runtime/std/index.js'
import type { PodInfo } from './framework/pod-info.js'

export type QueueState = 'ready' | 'backOff' | 'errorBackOff' | 'unschedulable' | 'gated' | 'taken'

export interface QueuedPod {
  readonly pod: PodInfo
  readonly queueState: QueueState
  readonly attempts: number
  /**
   * The plugins that rejected the pod in its last attempt. If the set is empty, it failed for another reason and any
   * event triggers a retry.
   */
  readonly plugins: ReadonlySet<string>
}

interface QueueEntry extends HeapMember {
  pod: PodInfo
  queueState: QueueState
  attempts: number
  plugins: ReadonlySet<string>
  unschedulableCount: number
  errorCount: number
  sinceMs: number // When the pod was added to the queue or last failed.
  order: number // Breaks ties within one millisecond.
  dueMs: number // When the pod's back-off ends.
}

/** The initial and the maximum back-off of a pod. The back-off doubles with each failure. */
export interface BackOffLimits {
  readonly backOffBaseMs: number
  readonly backOffMaxMs: number
}

export const queueLimits = { backOffBaseMs: 1_000, backOffMaxMs: 10_000, unschedulableMaxMs: 300_000 } as const
/** Upstream ends back-offs once a second, at the first flush after their time. */
const flushEveryMs = 1_000
const noPlugins: ReadonlySet<string> = new Set()

export class SchedulingQueue {
  readonly #entries = new Map<string, QueueEntry>()
  readonly #ready = new Heap<QueueEntry>(goesBefore)
  readonly #backOff = new Heap<QueueEntry>(isDueBefore)
  readonly #errorBackOff = new Heap<QueueEntry>(isDueBefore)
  readonly #unschedulable = new Set<QueueEntry>() // The pod that has waited longest comes first.
  readonly #gatedByPlugin = new Set<QueueEntry>() // The pods that a plugin gates. Cluster events may release them.
  readonly #limits: BackOffLimits
  readonly #gatingPluginOf: (pod: PodInfo) => string | undefined
  #orderLast = 0

  /** `gatingPluginOf` returns the name of the plugin that currently gates a pod, if any. */
  constructor(
    limits: BackOffLimits = queueLimits,
    gatingPluginOf: (pod: PodInfo) => string | undefined = () => undefined
  ) {
    this.#limits = limits
    this.#gatingPluginOf = gatingPluginOf
  }

  get size(): number {
    return this.#entries.size
  }

  get ready(): number {
    return this.#ready.size
  }

  get gatedByPlugin(): ReadonlySet<QueuedPod> {
    return this.#gatedByPlugin
  }

  get(uid: string): QueuedPod | undefined {
    return this.#entries.get(uid)
  }

  /** Adds a pod, or updates one that is already queued. */
  set(pod: PodInfo, nowMs: number): void {
    const entry = this.#entries.get(pod.uid)
    if (entry === undefined) return this.#add(pod, nowMs)
    const before = entry.pod
    entry.pod = pod
    switch (entry.queueState) {
      case 'ready':
        return this.#ready.update(entry)
      case 'gated':
        return this.#retry(entry, nowMs)
      case 'unschedulable':
        // The update may have changed the fields that made the pod unschedulable.
        if (mayFitBetter(pod, before)) this.#retry(entry, nowMs)
        return
      default:
        return
    }
  }

  delete(uid: string): void {
    const entry = this.#entries.get(uid)
    if (entry === undefined) return
    this.#removeFromCurrent(entry)
    this.#entries.delete(uid)
  }

  /**
   * Takes the next pod. The caller must hand it back with `unschedulable` or `failed`, or call `delete` once it has a
   * node.
   */
  pop(nowMs: number): QueuedPod | undefined {
    this.#flushDue(nowMs)
    const entry = this.#ready.peek() ?? this.#backOff.peek()
    if (entry === undefined) return undefined
    this.#move(entry, 'taken', nowMs)
    entry.attempts++
    return entry
  }

  /** Hands back a pod that fits no node. It waits for an event that is relevant to one of the rejecting plugins. */
  unschedulable(uid: string, plugins: ReadonlySet<string>, nowMs: number): void {
    const entry = this.#entries.get(uid)
    if (entry?.queueState !== 'taken') return
    entry.unschedulableCount++
    entry.errorCount = 0
    entry.plugins = plugins
    this.#move(entry, 'unschedulable', nowMs)
  }

  /** Hands back a pod after an error. It is retried after its back-off. */
  failed(uid: string, nowMs: number): void {
    const entry = this.#entries.get(uid)
    if (entry?.queueState !== 'taken') return
    entry.errorCount++
    entry.plugins = noPlugins
    entry.sinceMs = nowMs
    this.#move(entry, 'errorBackOff', nowMs)
  }

  /**
   * Retries an unschedulable pod after its back-off. This is needed when an action such as preemption failed, so the
   * expected event will never come.
   */
  retry(uid: string, nowMs: number): void {
    const entry = this.#entries.get(uid)
    if (entry?.queueState === 'unschedulable') this.#move(entry, 'errorBackOff', nowMs)
  }

  /** Requeues the pods that a cluster event may help. Each is retried once its back-off has ended. */
  wake(helps: (queued: QueuedPod) => boolean, nowMs: number): void {
    if (this.#unschedulable.size + this.#gatedByPlugin.size === 0) return
    for (const entry of [...this.#unschedulable, ...this.#gatedByPlugin])
      if (entry.plugins.size === 0 || helps(entry)) this.#retry(entry, nowMs)
  }

  /** Returns whether `pop` would return a pod now. */
  hasNext(nowMs: number): boolean {
    return this.#ready.size > 0 || this.#backOff.size > 0 || this.dueMs() <= nowMs
  }

  /**
   * Returns the time at which the next error back-off ends or the next unschedulable pod times out, or Infinity if
   * there is neither.
   */
  dueMs(): number {
    let dueMs = this.#errorBackOff.peek()?.dueMs ?? Number.POSITIVE_INFINITY
    for (const entry of this.#unschedulable) {
      dueMs = Math.min(dueMs, entry.sinceMs + queueLimits.unschedulableMaxMs)
      break
    }
    return dueMs
  }

  counts(): Record<QueueState, number> {
    const counts = { ready: 0, backOff: 0, errorBackOff: 0, unschedulable: 0, gated: 0, taken: 0 }
    for (const { queueState } of this.#entries.values()) counts[queueState]++
    return counts
  }

  #add(pod: PodInfo, nowMs: number): void {
    const entry: QueueEntry = {
      pod,
      queueState: 'gated',
      attempts: 0,
      plugins: noPlugins,
      unschedulableCount: 0,
      errorCount: 0,
      sinceMs: nowMs,
      order: ++this.#orderLast,
      dueMs: 0,
      heapIndex: -1
    }
    this.#entries.set(pod.uid, entry)
    this.#retry(entry, nowMs)
  }

  #flushDue(nowMs: number): void {
    for (const heap of [this.#backOff, this.#errorBackOff]) {
      for (let first = heap.peek(); first !== undefined && first.dueMs <= nowMs; first = heap.peek())
        this.#retry(first, nowMs)
    }
    for (const entry of this.#unschedulable) {
      if (entry.sinceMs + queueLimits.unschedulableMaxMs > nowMs) break
      this.#retry(entry, nowMs)
    }
  }

  #retry(entry: QueueEntry, nowMs: number): void {
    const gatingPlugin = isGated(entry.pod) ? undefined : this.#gatingPluginOf(entry.pod)
    if (gatingPlugin !== undefined) entry.plugins = new Set([gatingPlugin])
    if (gatingPlugin !== undefined || isGated(entry.pod)) this.#move(entry, 'gated', nowMs)
    else this.#move(entry, this.#backOffEndMs(entry) > nowMs ? 'backOff' : 'ready', nowMs)
  }

  #move(entry: QueueEntry, state: QueueState, nowMs: number): void {
    this.#removeFromCurrent(entry)
    entry.queueState = state
    switch (state) {
      case 'ready':
        return this.#ready.push(entry)
      case 'unschedulable':
        entry.sinceMs = nowMs
        this.#unschedulable.add(entry)
        return
      case 'backOff':
        entry.dueMs = this.#backOffEndMs(entry)
        return this.#backOff.push(entry)
      case 'errorBackOff':
        entry.dueMs = Math.ceil(this.#backOffEndMs(entry) / flushEveryMs) * flushEveryMs
        return this.#errorBackOff.push(entry)
      case 'gated':
        if (!isGated(entry.pod)) this.#gatedByPlugin.add(entry)
        return
      case 'taken':
        return
    }
  }

  #removeFromCurrent(entry: QueueEntry): void {
    if (entry.queueState === 'ready') this.#ready.remove(entry)
    else if (entry.queueState === 'backOff') this.#backOff.remove(entry)
    else if (entry.queueState === 'errorBackOff') this.#errorBackOff.remove(entry)
    else if (entry.queueState === 'unschedulable') this.#unschedulable.delete(entry)
    else if (entry.queueState === 'gated') this.#gatedByPlugin.delete(entry)
  }

  /** The back-off doubles with each failure of the same kind, by default from 1 s up to 10 s. */
  #backOffEndMs({ sinceMs, errorCount, unschedulableCount }: QueueEntry): number {
    const failures = errorCount > 0 ? errorCount : unschedulableCount
    if (failures === 0) return sinceMs
    const { backOffBaseMs, backOffMaxMs } = this.#limits
    return sinceMs + Math.min(backOffMaxMs, backOffBaseMs * 2 ** Math.min(failures - 1, 30))
  }
}

function goesBefore(a: QueueEntry, b: QueueEntry): boolean {
  if (a.pod.priority !== b.pod.priority) return a.pod.priority > b.pod.priority
  return a.sinceMs < b.sinceMs || (a.sinceMs === b.sinceMs && a.order < b.order)
}

const isDueBefore = (a: QueueEntry, b: QueueEntry): boolean => a.dueMs < b.dueMs

export const isGated = ({ pod }: PodInfo): boolean => (pod.spec.schedulingGates?.length ?? 0) > 0

/**
 * Detects the pod updates on which upstream requeues: changes of labels, tolerations, generated claims or requests.
 * Nominations and conditions are ignored, because the scheduler writes them itself.
 */
function mayFitBetter({ pod, labels, requests }: PodInfo, before: PodInfo): boolean {
  return (
    !isSame(labels, before.labels) ||
    !isSame(pod.status?.resourceClaimStatuses, before.pod.status?.resourceClaimStatuses) ||
    !isSame(pod.spec.tolerations, before.pod.spec.tolerations) ||
    !isSame(resourceList(requests), resourceList(before.requests))
  )
}

const resourceList = ({ scalars, ...amounts }: PodInfo['requests']): unknown => [amounts, [...scalars]]
const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b)
