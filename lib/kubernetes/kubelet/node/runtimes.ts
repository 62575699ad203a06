// Holds the container runtimes of one node and selects the runtime for each pod.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import { containersOf } from '../container-view.js'
import type { ContainerRuntime } from '../runtime.js'

export class Runtimes {
  readonly all: readonly ContainerRuntime[]
  /** The runtime for pods that do not select another one. */
  readonly usual: ContainerRuntime
  readonly #isAdded: (image: string) => boolean

  /** `isAdded` returns whether the user added an image to the cluster, in which case no registry has it. */
  constructor(all: readonly [usual: ContainerRuntime, ...others: ContainerRuntime[]], isAdded: (image: string) => boolean) {
    this.all = all
    this.usual = all[0]
    this.#isAdded = isAdded
  }

  /**
   * `handler` comes from the pod's RuntimeClass, and is empty if it has none. A handler that names no runtime selects
   * the default runtime.
   */
  choose(pod: Pod, handler: string): ContainerRuntime {
    if (this.all.length === 1) return this.usual
    if (handler !== '') return this.all.find(({ name }) => name === handler) ?? this.usual
    const hasAdded = containersOf(pod).some(({ image = '' }) => this.#isAdded(image))
    return (hasAdded ? this.all.find(({ capabilities }) => !capabilities.registries) : undefined) ?? this.usual
  }

  /**
   * Returns the runtime that still has containers or a sandbox of the pod from before a kubelet restart, or else the
   * default runtime.
   */
  holding(pod: Pod): ContainerRuntime {
    if (this.all.length === 1) return this.usual
    return (
      this.all.find(runtime => runtime.reports(pod).length > 0) ??
      this.all.find(runtime => runtime.sandboxes().some(sandbox => sandbox.pod.uid === pod.metadata.uid)) ??
      this.usual
    )
  }

  /** Removes the files, containers and sandboxes of all pods whose UID is not in `known`. */
  removeOrphans(known: ReadonlySet<string>): void {
    for (const uid of this.usual.podsOnDisk?.() ?? []) if (!known.has(uid)) this.usual.removePodFiles?.(uid)
    for (const runtime of this.all) {
      for (const id of runtime.orphans(known)) runtime.remove(id)
      for (const { pod } of runtime.sandboxes()) if (!known.has(pod.uid)) runtime.removeSandbox(pod.uid)
    }
  }

  /** Queries each runtime about its own pods and merges the results. `namesOf` returns a pod's containers or volumes. */
  *gather<P extends { readonly runtime: ContainerRuntime }, V>(
    pods: readonly P[],
    namesOf: (pod: P) => readonly string[],
    read: (runtime: ContainerRuntime, names: readonly string[]) => Flow<Iterable<readonly [string, V]>>
  ): Flow<Map<string, V>> {
    const found = new Map<string, V>()
    for (const runtime of this.all) {
      const names = pods.flatMap(pod => (pod.runtime === runtime ? namesOf(pod) : []))
      if (names.length > 0) for (const [name, value] of yield* read(runtime, names)) found.set(name, value)
    }
    return found
  }

  /** Returns the size in bytes of the pods' volumes, keyed by volume name. */
  *measure<P extends { readonly runtime: ContainerRuntime }>(
    pods: readonly P[],
    volumesOf: (pod: P) => readonly string[]
  ): Flow<Readonly<Record<string, number>>> {
    const read = function* (runtime: ContainerRuntime, names: readonly string[]): Flow<[string, number][]> {
      return Object.entries(yield* runtime.measure(names))
    }
    return Object.fromEntries(yield* this.gather(pods, volumesOf, read))
  }
}
