// Mounts a node's faulty volumes. The pods that use a volume share one mount, which ends when the last of them is
// removed.

import * as fs from 'node:fs'
import type { FaultyClaim } from '../../../kubernetes/kubelet/index.js'
import { needsSync } from '../../../runtime/platform/index.js'
import type { MountedFaultyVolume, VolumeMountPath } from '../../faulty-volume/index.js'
import { startVolumeServer, type VolumeServer } from '../../faulty-volume/node/index.js'
import type { NodeMountNamespace } from './mount-and-unmount-safely.js'

/** Resolves once the active faults apply to the volume. */
export type FaultyVolumeListener = (volume: Omit<MountedFaultyVolume, 'machine'>) => Promise<void>

interface FaultyMount {
  readonly claim: string
  readonly mountPoint: string
  readonly server: Promise<VolumeServer>
  readonly podsByUid: Map<string, { readonly pod: FaultyClaim['pod']; readonly paths: readonly VolumeMountPath[] }>
}

/** Each volume has a process of its own. */
const mountsMax = 64

export class FaultyMounts {
  readonly #node: NodeMountNamespace
  readonly #onChange: FaultyVolumeListener
  readonly #byDirectory = new Map<string, FaultyMount>()
  #count = 0

  constructor(node: NodeMountNamespace, onChange: FaultyVolumeListener) {
    this.#node = node
    this.#onChange = onChange
    void node.ended.then(() => {
      for (const { server } of this.#byDirectory.values())
        server.then(({ release }) => release()).catch(() => undefined)
    })
  }

  /** Returns the path in the node at which the files of `directory` are served. */
  async mount(directory: string, claim: FaultyClaim, { path, subPath }: VolumeMountPath): Promise<string> {
    const mount = this.#byDirectory.get(directory) ?? this.#start(directory, claim)
    const others =
      mount.podsByUid.get(claim.pod.uid)?.paths.filter(other => other.path !== path || other.subPath !== subPath) ?? []
    mount.podsByUid.set(claim.pod.uid, { pod: claim.pod, paths: [...others, { path, subPath }] })
    await this.#report(mount)
    return mount.mountPoint
  }

  async removePod(uid: string): Promise<void> {
    for (const [directory, mount] of this.#byDirectory) {
      if (!mount.podsByUid.delete(uid)) continue
      const isUnused = mount.podsByUid.size === 0
      if (isUnused) this.#unmount(directory, mount)
      await this.#report(mount)
      if (isUnused) (await mount.server).release()
    }
  }

  #start(directory: string, { name, capacityBytes }: FaultyClaim): FaultyMount {
    if (this.#byDirectory.size >= mountsMax)
      throw new Error(`a node can mount ${mountsMax} faulty volumes: add nodes, or use the StorageClass standard`)
    const node = this.#node
    const mountPoint = `${node.runFolder}/faulty-${++this.#count}`
    fs.mkdirSync(node.toHostPath(mountPoint))
    const options = { directory, capacityBytes, mountPoint, namespacePid: node.pid, syncsToHost: needsSync(directory) }
    const mount = {
      claim: name,
      mountPoint,
      server: startVolumeServer(options, node.scratchFolder, node.path),
      podsByUid: new Map()
    }
    this.#byDirectory.set(directory, mount)
    // If the server fails, the next container that starts mounts the volume again.
    const exited = mount.server.then(server => server.exited)
    exited.finally(() => this.#unmount(directory, mount)).catch(() => undefined)
    return mount
  }

  /** Removing the mount point also detaches the copies of the mount in the namespaces of other pods. */
  #unmount(directory: string, mount: FaultyMount): void {
    if (this.#byDirectory.get(directory) !== mount) return
    this.#byDirectory.delete(directory)
    fs.rmdirSync(this.#node.toHostPath(mount.mountPoint))
  }

  async #report({ claim, server, podsByUid }: FaultyMount): Promise<void> {
    const { info } = await server
    const users = [...podsByUid.values()]
    const mounts = users.flatMap(({ pod, paths }) => paths.map(path => ({ ...path, pod: pod.name })))
    await this.#onChange({ ...info, claim, mounts, pods: users.map(({ pod }) => pod) })
  }
}
