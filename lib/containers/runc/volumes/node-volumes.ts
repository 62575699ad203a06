// Manages the volumes of one node's real containers, from their first mount to their removal. They are stored as
// follows:
//
// - Claims and hostPaths are on the machine's disk, and survive a restart of the node.
// - A hostPath under `--mount` is the host's directory (see `mounted-root.ts`).
// - An emptyDir is in the pod's folder on the machine's disk. With `medium: Memory`, a tmpfs is mounted there.
// - ConfigMap, Secret, downward API and token volumes are in the node's tmpfs.
// - CSI volumes, image volumes and device files stay where the driver or the image store put them.
//
// runc is never given a mount source whose path a container can change. A path inside a volume is first bind-mounted
// into the node's tmpfs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { getSystemErrorMap, isDeepStrictEqual } from 'node:util'
import { idMapping } from '../../../io/namespace/node/index.js'
import type { ContainerConfig, Mount, OpenedVolume, VolumeFile, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import {
  giveToGroup,
  LastingDirectory,
  measureDirectory,
  podFolderOf,
  podsFolderOf,
  type Resolved,
  removeDirectory,
  unless,
  type VolumeFolders,
  volumeFolders
} from '../../directories/index.js'
import { writeAtomically } from './atomic-writer.js'
import { hostPathEvents } from './host-path-events.js'
import { MountedRoot } from './mounted-root.js'
import { withMappedOwners } from './owners.js'
import { baseOf, makeMountPoint, provideHostPath, readPlainFile, subPathOf } from './places.js'
import { mountIn, unmount, type VolumesNode } from './volumes-node.js'

/** An entry of `mounts` in the OCI runtime specification. */
export interface BindMount {
  readonly destination: string
  readonly type: 'bind'
  readonly source: string
  readonly options: readonly string[]
}

type Container = Pick<ContainerConfig, 'id' | 'name' | 'mounts' | 'volumes'> & { readonly pod: { readonly uid: string } }
type ImageRoot = (imageId: string) => Promise<string>

interface PodState {
  /** The most recently queued operation. Operations on one pod run one at a time. */
  last: Promise<unknown>
  /** The content that was last written to each of the pod's projected volumes. */
  readonly written: Map<string, VolumeFiles>
  /** The volumes that have been created and had fsGroup applied, identified by name and path. */
  readonly prepared: Set<string>
}

const noDevices = 'block devices cannot be given to real containers: use volumeMode Filesystem, or runtimeClassName stand-in'

export class NodeVolumes {
  readonly #node: VolumesNode
  readonly #folders: VolumeFolders
  readonly #podsFolder: string
  readonly #mountedRoot: MountedRoot
  readonly #ids = idMapping()
  readonly #pods = new Map<string, PodState>()

  constructor(node: VolumesNode, { dataDir, machine }: { readonly dataDir: string; readonly machine: string }) {
    this.#node = node
    this.#podsFolder = podsFolderOf(fs.realpathSync(dataDir), machine)
    this.#mountedRoot = new MountedRoot(node)
    this.#folders = volumeFolders(fs.realpathSync(dataDir), machine)
  }

  async open(volume: VolumeFiles): Promise<OpenedVolume> {
    if (volume.devices !== undefined) throw new Error(noDevices)
    const opened = await new LastingDirectory(this.#folders, volume.name).open(volume)
    return volume.isNode === true ? { ...opened, events: await hostPathEvents(volume) } : opened
  }

  async #withHostMounts(disk: string, { hostMounts }: VolumeFiles): Promise<string> {
    return hostMounts === undefined ? disk : this.#mountedRoot.open(disk, hostMounts)
  }

  async provide({ volume, type, mountAt }: { volume: VolumeFiles; type: string; mountAt?: string }): Promise<void> {
    if (mountAt !== undefined) throw new Error(noDevices)
    await this.open(volume)
    const top = await this.#withHostMounts(new LastingDirectory(this.#folders, volume.name).path, volume)
    try {
      provideHostPath(this.#node.fromOutside(top), volume, type)
    } catch (error) {
      throw 'errno' in (error as Error) ? new Error(`${volume.at}: ${reasonOf(error as Error)}`) : error
    }
  }

  /** Returns the container's mounts, and creates any volumes that do not exist yet. A nested mount is listed after its parent. */
  mountsOf(container: Container, imageRoot: ImageRoot): Promise<BindMount[]> {
    return this.#forPod(container.pod.uid, async pod => {
      const mounts: BindMount[] = []
      const projected: BindMount[] = []
      for (const [index, mount] of container.mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path)).entries()) {
        const volume = container.volumes.find(({ name, of }) => name === mount.volume && of === mount.of) as VolumeFiles
        const own = path.join(this.#containerFolder(container), String(index))
        const source = await this.#sourceOf(pod, volume, mount, own, imageRoot).catch(error => {
          const what = mount.subPath === volume.at ? 'volumeMount' : 'subPath for volumeMount'
          throw new Error(`failed to prepare ${what} "${volume.of ?? mount.path}" of container "${container.name}": ${reasonOf(error)}`)
        })
        const access = accessOf(mount, volume)
        const propagation = mount.propagation === 'slave' ? 'rslave' : 'rprivate'
        const made: BindMount = { destination: mount.path, type: 'bind', source, options: ['rbind', propagation, ...access] }
        const above = mounts.findLast(({ destination }) => mount.path.startsWith(`${destination}/`))
        if (above !== undefined && projected.includes(above)) this.#makeMountPoint(above, made)
        if (!volume.kept) projected.push(made)
        mounts.push(made)
      }
      return mounts
    })
  }

  /** Returns the source path for a mount. `own` is an unused path that is reserved for this mount. */
  async #sourceOf(pod: PodState, asked: VolumeFiles, mount: Mount, own: string, imageRoot: ImageRoot): Promise<string> {
    if (mount.propagation === 'shared') throw new Error('mountPropagation Bidirectional is not supported: real containers cannot mount')
    if (asked.isHugePages === true) throw new Error('an emptyDir of huge pages cannot be mounted in a user namespace: use medium Memory')
    const volume = withMappedOwners(asked, this.#ids)
    const subPath = (mount.subPath ?? '').slice(volume.at?.length ?? 0)
    if (volume.imageId !== undefined) return this.#unchanging(await imageRoot(volume.imageId), subPath, false)
    // These are the files of a device.
    if (volume.folder !== undefined && volume.at !== undefined) return fs.realpathSync(path.join(volume.folder, mount.subPath ?? ''))
    if (volume.isFrozen === true) {
      writeAtomically(this.#node.fromOutside(own), volume)
      return this.#unchanging(own, subPath, true)
    }
    if (!volume.kept) return pod.written.has(volume.name) ? this.#projectedFolder(volume.name) : this.#project(pod, volume)
    // fsGroup is applied on the disk, where the host's directories are not mounted.
    const top = await this.#withHostMounts(await this.#writable(pod, volume, mount), volume)
    if (volume.at === undefined && subPath === '') return top
    return this.#pin(top, subPathOf(this.#node.fromOutside(top), volume, subPath), own)
  }

  /** A subPath of files that no container can change needs no mount of its own. */
  #unchanging(top: string, subPath: string, mayMake: boolean): string {
    const { handle, names } = subPathOf(this.#node.fromOutside(top), { isNode: !mayMake }, subPath, mayMake)
    handle.close()
    return path.join(top, ...names)
  }

  #project(pod: PodState, volume: VolumeFiles): string {
    const folder = this.#projectedFolder(volume.name)
    if (!isDeepStrictEqual(pod.written.get(volume.name), volume)) writeAtomically(this.#node.fromOutside(folder), volume)
    pod.written.set(volume.name, volume)
    return folder
  }

  /** Returns the directory of a writable volume. fsGroup is applied when the pod first mounts it. */
  async #writable(pod: PodState, volume: VolumeFiles, { readOnly = false }: Mount): Promise<string> {
    const { name, at = '', folder, lasts = false, group } = volume
    const lasting = lasts ? new LastingDirectory(this.#folders, name).path : undefined
    const top = folder === undefined ? (lasting ?? this.#emptyDirFolder(name)) : fs.realpathSync(folder)
    if (pod.prepared.has(`${name}:${at}`)) return top
    if (folder !== undefined && !fs.statSync(top).isDirectory()) throw new Error(noDevices)
    if (lasts) await this.open(volume)
    else if (folder === undefined) await this.#makeEmptyDir(top, volume)
    if (group !== undefined) {
      const { handle } = baseOf(this.#node.fromOutside(top), volume)
      const options = { onlyIfRootDiffers: volume.groupPolicy === 'OnRootMismatch' }
      await giveToGroup(handle.path, group, options)
        .catch(error => (readOnly && error.code === 'EROFS' ? undefined : Promise.reject(error)))
        .finally(() => handle.close())
    }
    pod.prepared.add(`${name}:${at}`)
    return top
  }

  async #makeEmptyDir(folder: string, { filesystem, bytesMax, rootMode = 0o777 }: VolumeFiles): Promise<void> {
    // The mode of the parent directories prevents other host users from accessing the containers' files. An existing
    // emptyDir keeps its mode.
    if (fs.mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) fs.chmodSync(folder, rootMode)
    const options = [`mode=${rootMode.toString(8)}`, ...(bytesMax === undefined ? [] : [`size=${bytesMax}`])]
    if (filesystem === 'tmpfs') await this.#node.run(['mount', '-n', '-t', 'tmpfs', '-o', options.join(), 'tmpfs', folder])
  }

  /**
   * Bind-mounts a resolved path within `top` at `target`.
   *
   * mount(8) takes a path, which a container may have replaced with a symlink since it was resolved (CVE-2017-1002101,
   * CVE-2021-25741). The mount is therefore used only if it is the same inode as the open handle. The directory is
   * checked too, because a symlink to the host path of a `--mount` would reach the same inode, but with write access.
   */
  async #pin(top: string, { handle, names }: Resolved, target: string): Promise<string> {
    try {
      const outside = this.#node.fromOutside(target)
      fs.mkdirSync(handle.stats.isDirectory() ? outside : path.dirname(outside), { recursive: true })
      if (!handle.stats.isDirectory()) fs.writeFileSync(outside, '')
      const at = path.join(top, ...names)
      const [directory, name] = handle.stats.isDirectory() ? [at, '.'] : [path.dirname(at), `./${path.basename(at)}`]
      // The error is discarded, because for a swapped path it could reveal information about the host's files.
      await mountIn(this.#node, directory, '--rbind', name, target).catch(() => undefined)
      const [held, mounted] = [handle.path, outside].map(at => fs.statSync(at, { bigint: true })) as [fs.BigIntStats, fs.BigIntStats]
      if (held.dev === mounted.dev && held.ino === mounted.ino) return target
      unmount(outside)
      throw new Error('it could not be mounted, or was replaced meanwhile')
    } finally {
      handle.close()
    }
  }

  #makeMountPoint(above: BindMount, { destination, source }: BindMount): void {
    const isDirectory = fs.statSync(this.#node.fromOutside(source)).isDirectory()
    makeMountPoint(this.#node.fromOutside(above.source), destination.slice(above.destination.length), isDirectory)
  }

  async refresh(volumes: readonly VolumeFiles[]): Promise<void> {
    for (const volume of volumes.filter(({ kept, isFrozen }) => !kept && isFrozen !== true))
      await this.#forPod(volume.name.split('/')[0] as string, async pod => this.#project(pod, withMappedOwners(volume, this.#ids)))
  }

  async readFile({ volume, path: at, bytesMax }: VolumeFile): Promise<Uint8Array | null> {
    return readPlainFile(this.#node.fromOutside(this.#emptyDirFolder(volume)), at, bytesMax).catch(() => null)
  }

  /** Returns the disk usage of these emptyDirs, in bytes. */
  async measure(names: readonly string[]): Promise<Record<string, number>> {
    const bytes: Record<string, number> = {}
    for (const name of names) bytes[name] = await measureDirectory(this.#emptyDirFolder(name))
    return bytes
  }

  /** Removes a persistent volume. */
  forget(name: string): Promise<void> {
    return new LastingDirectory(this.#folders, name).remove()
  }

  /** Removes the mounts and files that only this container uses. */
  async release(container: Pick<Container, 'id' | 'pod'>): Promise<void> {
    if (this.#pods.has(container.pod.uid)) await this.#forPod(container.pod.uid, () => this.#removeMounts(this.#containerFolder(container)))
  }

  async removePod(uid: string): Promise<void> {
    await this.#forPod(uid, async () => {
      const folder = path.join(this.#node.runFolder, 'volumes', uid)
      for (const name of namesIn(this.#node.fromOutside(`${folder}/containers`))) await this.#removeMounts(`${folder}/containers/${name}`)
      await removeDirectory(this.#node.fromOutside(folder))
      // A tmpfs mounted there is invisible to this thread, and is detached when its mount point is removed.
      await removeDirectory(this.#emptyDirFolder(uid))
    }).finally(() => this.#pods.delete(uid))
  }

  /** Unmounts before it deletes the folder, because the mounted files belong to a volume and must be kept. */
  async #removeMounts(folder: string): Promise<void> {
    const outside = this.#node.fromOutside(folder)
    for (const name of namesIn(outside)) unless(['ENOTEMPTY'], () => unmount(path.join(outside, name)))
    await removeDirectory(outside)
  }

  #forPod<T>(uid: string, work: (pod: PodState) => Promise<T>): Promise<T> {
    const pod = this.#pods.get(uid) ?? { last: Promise.resolve(), written: new Map(), prepared: new Set() }
    this.#pods.set(uid, pod)
    const done = pod.last.then(() => work(pod))
    pod.last = done.catch(() => undefined)
    return done
  }

  /** `name` has the form `UID/NAME`. */
  #projectedFolder(name: string): string {
    return path.join(this.#node.runFolder, 'volumes', name.replace('/', '/projected/'))
  }

  #emptyDirFolder(name: string): string {
    const [uid = '', volume = ''] = name.split('/')
    return path.join(podFolderOf(this.#podsFolder, uid), 'empty-dirs', volume)
  }

  #containerFolder({ id, pod }: Pick<Container, 'id' | 'pod'>): string {
    return path.join(this.#node.runFolder, 'volumes', pod.uid, 'containers', path.basename(id))
  }
}

function accessOf({ readOnly, isDeeplyReadOnly }: Mount, { hostMounts }: VolumeFiles): readonly string[] {
  // Without an option, each mount keeps its flags. Given `rw`, runc 1.2 and later would make a read-only mount writable.
  if (hostMounts !== undefined) return readOnly === true ? ['rro'] : []
  return readOnly !== true ? ['rw'] : isDeeplyReadOnly === true ? ['ro', 'rro'] : ['ro']
}

const namesIn = (folder: string): readonly string[] => (fs.existsSync(folder) ? fs.readdirSync(folder) : [])

const depthOf = (at: string): number => at.split('/').filter(part => part !== '').length

/** Describes the error without the host paths that Node.js includes in its messages. */
function reasonOf(error: NodeJS.ErrnoException): string {
  return getSystemErrorMap().get(error.errno ?? 0)?.[1] ?? error.message
}
