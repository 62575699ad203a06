// Holds the container runtimes of one node and selects the runtime for each pod.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import type { ContainerReport, ContainerRuntime } from '../container-runtime-interface.js'
import { containersOf } from '../container-state-snapshot.js'

export class NodeRuntimes {
  readonly all: readonly ContainerRuntime[]
  /** The runtime for pods that do not select another one. */
  readonly defaultRuntime: ContainerRuntime
  readonly #isUserImage: (image: string) => boolean

  /** `isUserImage` returns whether the user added an image to the cluster, in which case no registry has it. */
  constructor(
    all: readonly [usual: ContainerRuntime, ...others: ContainerRuntime[]],
    isUserImage: (image: string) => boolean
  ) {
    this.all = all
    this.defaultRuntime = all[0]
    this.#isUserImage = isUserImage
  }

  /**
   * `handler` comes from the pod's RuntimeClass, and is empty if it has none. A handler that names no runtime selects
   * the default runtime.
   */
  choose(pod: Pod, handler: string): ContainerRuntime {
    if (this.all.length === 1) return this.defaultRuntime
    if (handler !== '') return this.all.find(({ name }) => name === handler) ?? this.defaultRuntime
    const hasUserImage = containersOf(pod).some(({ image = '' }) => this.#isUserImage(image))
    return (
      (hasUserImage ? this.all.find(({ capabilities }) => !capabilities.registries) : undefined) ?? this.defaultRuntime
    )
  }

  /**
   * Returns the runtime that still has containers or a sandbox of the pod from before a kubelet restart, or else the
   * default runtime.
   */
  findExisting(pod: Pod): ContainerRuntime {
    if (this.all.length === 1) return this.defaultRuntime
    return (
      this.all.find(runtime => runtime.recoveredContainers(pod).length > 0) ??
      this.all.find(runtime => runtime.sandboxes().some(sandbox => sandbox.pod.uid === pod.metadata.uid)) ??
      this.defaultRuntime
    )
  }

  /** Removes the files, containers and sandboxes of all pods whose UID is not in `podUids`. Returns the containers. */
  removeOrphans(podUids: ReadonlySet<string>): ContainerReport[] {
    const removed: ContainerReport[] = []
    for (const uid of this.defaultRuntime.podsOnDisk()) if (!podUids.has(uid)) this.defaultRuntime.removePodFiles(uid)
    for (const runtime of this.all) {
      const orphans = runtime.orphanedContainers(podUids)
      for (const { config } of orphans) runtime.remove(config.id)
      removed.push(...orphans)
      for (const { pod } of runtime.sandboxes()) if (!podUids.has(pod.uid)) runtime.removeSandbox(pod.uid)
    }
    return removed
  }

  /**
   * Queries each runtime about its own pods and merges the results. `namesOf` returns a pod's containers or volumes.
   */
  *gather<P extends { readonly runtime: ContainerRuntime }, V>(
    pods: readonly P[],
    namesOf: (pod: P) => readonly string[],
    read: (runtime: ContainerRuntime, names: readonly string[]) => Flow<Iterable<readonly [string, V]>>
  ): Flow<Map<string, V>> {
    const results = new Map<string, V>()
    for (const runtime of this.all) {
      const names = pods.flatMap(pod => (pod.runtime === runtime ? namesOf(pod) : []))
      if (names.length > 0) for (const [name, value] of yield* read(runtime, names)) results.set(name, value)
    }
    return results
  }

  /** Returns the size in bytes of the pods' volumes, keyed by volume name. */
  *measure<P extends { readonly runtime: ContainerRuntime }>(
    pods: readonly P[],
    volumesOf: (pod: P) => readonly string[]
  ): Flow<Readonly<Record<string, number>>> {
    const read = function* (runtime: ContainerRuntime, names: readonly string[]): Flow<[string, number][]> {
      return Object.entries(yield* runtime.measureVolumes(names))
    }
    return Object.fromEntries(yield* this.gather(pods, volumesOf, read))
  }
}
