// Removes the files of a locally provisioned volume from this node once its PersistentVolume has been deleted. In kind
// (Kubernetes in Docker), a pod of the provisioner does this.
//
// If the last observed reclaim policy was not `Delete`, the files are kept for a new PersistentVolume with the same
// path. A restarted kubelet tracks only the volumes that its pods use, so other volumes remain until the cluster ends.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { isNotFound, resources } from '../../client/index.js'
import type { PersistentVolume } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'

type Host = Pick<PodHost, 'ctx' | 'client' | 'runtime'>

interface WatchedVolume {
  volume: PersistentVolume // The last observed version of the PersistentVolume.
  run?: FlowHandle
}

const pollMs = { min: 1_000, max: 60_000 }

export class LocalVolumeCleaner {
  readonly #watched = new Map<string, WatchedVolume>()

  /** `name` is the volume's name on the node. */
  watch(host: Host, name: string, volume: PersistentVolume): void {
    this.#watched.get(name)?.run?.cancel()
    this.#watched.set(name, { volume })
    this.checkNow(host, name)
  }

  /** Checks a watched volume immediately, and then with exponential back-off. */
  checkNow(host: Host, name: string): void {
    const watched = this.#watched.get(name)
    if (watched === undefined) return
    watched.run?.cancel()
    watched.run = host.ctx.run(this.#removeWhenDeleted(host, name, watched))
  }

  *#removeWhenDeleted({ client, runtime }: Host, name: string, watched: WatchedVolume): Flow<void> {
    for (let delayMs = pollMs.min; ; delayMs = Math.min(delayMs * 2, pollMs.max)) {
      const found = yield* client.get(resources.persistentVolumes, { name: watched.volume.metadata.name ?? '' })
      if (isNotFound(found)) break
      if (found.ok) watched.volume = found.value
      yield* sleep('monotonic', delayMs)
    }
    this.#watched.delete(name)
    if (watched.volume.spec.persistentVolumeReclaimPolicy === 'Delete') runtime.removeVolume(name)
  }
}
