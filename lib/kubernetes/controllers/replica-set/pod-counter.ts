// `PodCounter` counts the active pods of one ReplicaSet incrementally, so that a sync does not have to iterate over all
// pods.
//
// The counts depend on the spec that was passed to the constructor. Each generation of the ReplicaSet needs a new
// instance.

import type { Pod, ReplicaSet } from '../../kinds/index.js'
import { isBeingDeleted, matchesLabels, type Selector, selectorOf, selectorOfMap } from '../../object/index.js'
import { availableAtMs, isPodActive, isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'

export interface PodCounts {
  readonly replicas: number
  readonly fullyLabeledReplicas: number
  readonly readyReplicas: number
  readonly availableReplicas: number
  /** The time at which the next ready pod becomes available, or undefined if no pod is waiting for that. */
  readonly nextAvailableMs: number | undefined
}

export class PodCounter {
  readonly generation: number | undefined
  readonly #selector: Selector
  readonly #templateLabels: Selector
  readonly #minReadySeconds: number
  readonly #pods = new Map<string | undefined, Pod>() // The version of each pod that was counted, keyed by name.
  /** Maps a time to the number of pods that become available then. The times have a resolution of one second. */
  readonly #availableAt = new Map<number, number>()
  readonly #terminating = new Set<string | undefined>() // The names of the terminating pods.
  readonly #unready = new Set<string | undefined>() // The names of the active pods that are not ready.
  #awaitedName: string | undefined
  #unselected = 0
  #fullyLabeled = 0
  #ready = 0

  constructor({ metadata, spec }: ReplicaSet, pods: readonly Pod[]) {
    this.generation = metadata.generation
    this.#selector = selectorOf(spec.selector)
    this.#templateLabels = selectorOfMap(spec.template.metadata?.labels)
    this.#minReadySeconds = spec.minReadySeconds ?? 0
    for (const pod of pods) this.set(pod)
  }

  get size(): number {
    return this.#pods.size
  }

  /** The number of pods that are being deleted and are not yet in a terminal phase. They do not count as active. */
  get terminating(): number {
    return this.#terminating.size
  }

  /** Returns whether the ReplicaSet must release one of its pods or adopt one of the orphans. */
  hasPodsToAdoptOrRelease(orphans: readonly Pod[]): boolean {
    return (
      this.#unselected > 0 ||
      orphans.some(pod => isPodActive(pod) && matchesLabels(this.#selector, pod.metadata.labels))
    )
  }

  /**
   * Returns a pod that is not ready. It picks the one that changed last, and stays with it until it is ready, so that
   * the result seldom changes while many pods start.
   */
  findUnreadyPod(): Pod | undefined {
    if (!this.#unready.has(this.#awaitedName)) this.#awaitedName = [...this.#unready].at(-1)
    return this.#pods.get(this.#awaitedName)
  }

  set(pod: Pod): void {
    this.delete(pod)
    if (isBeingDeleted(pod) && !isPodTerminal(pod) && matchesLabels(this.#selector, pod.metadata.labels))
      this.#terminating.add(pod.metadata.name)
    if (!isPodActive(pod)) return
    this.#pods.set(pod.metadata.name, pod)
    this.#adjustCounts(pod, 1)
  }

  delete({ metadata }: Pod): void {
    this.#terminating.delete(metadata.name)
    const counted = this.#pods.get(metadata.name)
    if (counted === undefined) return
    this.#pods.delete(metadata.name)
    this.#adjustCounts(counted, -1)
  }

  counts(nowMs: number): PodCounts {
    let availableReplicas = 0
    let nextAvailableMs: number | undefined
    for (const [atMs, count] of this.#availableAt) {
      if (atMs <= nowMs) availableReplicas += count
      else nextAvailableMs = Math.min(nextAvailableMs ?? atMs, atMs)
    }
    return {
      replicas: this.size,
      fullyLabeledReplicas: this.#fullyLabeled,
      readyReplicas: this.#ready,
      availableReplicas,
      nextAvailableMs
    }
  }

  #adjustCounts(pod: Pod, sign: 1 | -1): void {
    const { labels } = pod.metadata
    if (!matchesLabels(this.#selector, labels)) this.#unselected += sign
    if (matchesLabels(this.#templateLabels, labels)) this.#fullyLabeled += sign
    if (isPodReady(pod)) this.#ready += sign
    else if (sign > 0) this.#unready.add(pod.metadata.name)
    else this.#unready.delete(pod.metadata.name)
    const atMs = availableAtMs(pod, this.#minReadySeconds)
    if (atMs === undefined) return
    const count = (this.#availableAt.get(atMs) ?? 0) + sign
    if (count === 0) this.#availableAt.delete(atMs)
    else this.#availableAt.set(atMs, count)
  }
}
