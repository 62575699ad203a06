// VolumeRemains: removes what the local provisioner made on this node, once its PersistentVolume is gone. In kind a pod of the provisioner does it.
//
// The files of a volume whose reclaim policy was not `Delete` when it was last seen stay, for a new PersistentVolume of the same path.
// A kubelet that restarts knows of those only that a pod of it uses: what is left otherwise stays until the cluster ends.

import { type Flow, type Running, sleep } from '../../../runtime/actor/index.js'
import { isNotFound, resources } from '../../client/index.js'
import type { PersistentVolume } from '../../kinds/index.js'
import type { PodHost } from '../pod-host.js'

type Host = Pick<PodHost, 'ctx' | 'client' | 'runtime'>

interface Watched {
  volume: PersistentVolume // As it was last seen.
  run?: Running
}

const lookMs = { least: 1_000, most: 60_000 }

export class VolumeRemains {
  readonly #watched = new Map<string, Watched>()

  /** `name`: of the volume on the node. */
  watch(host: Host, name: string, volume: PersistentVolume): void {
    this.#watched.get(name)?.run?.cancel()
    this.#watched.set(name, { volume })
    this.look(host, name)
  }

  /** Looks now at one that is watched, and then less and less often. */
  look(host: Host, name: string): void {
    const watched = this.#watched.get(name)
    if (watched === undefined) return
    watched.run?.cancel()
    watched.run = host.ctx.run(this.#wait(host, name, watched))
  }

  *#wait({ client, runtime }: Host, name: string, watched: Watched): Flow<void> {
    for (let delayMs = lookMs.least; ; delayMs = Math.min(delayMs * 2, lookMs.most)) {
      const found = yield* client.get(resources.persistentVolumes, { name: watched.volume.metadata.name ?? '' })
      if (isNotFound(found)) break
      if (found.ok) watched.volume = found.value
      yield* sleep('real', delayMs)
    }
    this.#watched.delete(name)
    if (watched.volume.spec.persistentVolumeReclaimPolicy === 'Delete') runtime.forget(name)
  }
}
