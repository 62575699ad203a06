// Manages the volumes of one node's real containers, from their first mount to their removal. They are stored as
// follows:
//
// - Claims and hostPaths are on the machine's disk, and survive a restart of the node.
// - A claim of the class `faulty` is stored in the same way, but is reached through FUSE (see `faulty-mounts.ts`).
// - A hostPath under `--mount` is the host's directory (see `node-root-with-host-mounts.ts`).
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
import type {
  ContainerConfig,
  Mount,
  OpenedVolume,
  VolumeFile,
  VolumeFiles
} from '../../../kubernetes/kubelet/index.js'
import {
  ignoreErrors,
  measureDirectory,
  PersistentDirectory,
  podFolderOf,
  podsFolderOf,
  type ResolvedPath,
  removeDirectory,
  setVolumeOwnership,
  type VolumeFolders,
  volumeFolders
} from '../../directories/index.js'
import { checkFuse } from '../../faulty-volume/node/index.js'
import { writeAtomically } from './atomic-writer.js'
import { FaultyMounts, type FaultyVolumeListener } from './faulty-mounts.js'
import { hostPathEvents } from './host-path-warnings.js'
import { mountInDirectory, type NodeMountNamespace, unmount } from './mount-and-unmount-safely.js'
import { MountedRoot } from './node-root-with-host-mounts.js'
import { withMappedOwners } from './owner-id-validation.js'
import { makeMountPoint, prepareHostPath, readRegularFile, resolveSubPath, resolveVolumeBase } from './volume-paths.js'

/** An entry of `mounts` in the OCI runtime specification. */
export interface BindMount {
  readonly destination: string
  readonly type: 'bind'
  readonly source: string
  readonly options: readonly string[]
}

type Container = Pick<ContainerConfig, 'id' | 'name' | 'mounts' | 'volumes'> & {
  readonly pod: { readonly uid: string }
}
type ImageRootResolver = (imageId: string) => Promise<string>

interface PodState {
  /** The most recently queued operation. Operations on one pod run one at a time. */
  lastOperation: Promise<unknown>
  /** The content that was last written to each of the pod's projected volumes. */
  readonly written: Map<string, VolumeFiles>
  /** The volumes that have been created and had fsGroup applied, identified by name and path. */
  readonly prepared: Set<string>
}

const blockDevicesUnsupported =
  'block devices cannot be given to real containers: use volumeMode Filesystem, or runtimeClassName stand-in'

export class NodeVolumes {
  readonly #node: NodeMountNamespace
  readonly #folders: VolumeFolders
  readonly #podsFolder: string
  readonly #mountedRoot: MountedRoot
  readonly #faultyMounts: FaultyMounts
  readonly #ids = idMapping()
  readonly #pods = new Map<string, PodState>()

  constructor(
    node: NodeMountNamespace,
    { dataDir, machine }: { readonly dataDir: string; readonly machine: string },
    onFaultyVolume: FaultyVolumeListener
  ) {
    this.#faultyMounts = new FaultyMounts(node, onFaultyVolume)
    this.#node = node
    this.#podsFolder = podsFolderOf(fs.realpathSync(dataDir), machine)
    this.#mountedRoot = new MountedRoot(node)
    this.#folders = volumeFolders(fs.realpathSync(dataDir), machine)
  }

  async open(volume: VolumeFiles): Promise<OpenedVolume> {
    if (volume.devices !== undefined) throw new Error(blockDevicesUnsupported)
    if (volume.faulty !== undefined) checkFuse()
    const opened = await new PersistentDirectory(this.#folders, volume.name).open(volume)
    return volume.isNode === true ? { ...opened, events: await hostPathEvents(volume) } : opened
  }

  async #withHostMounts(disk: string, { hostMounts }: VolumeFiles): Promise<string> {
    return hostMounts === undefined ? disk : this.#mountedRoot.open(disk, hostMounts)
  }

  async prepareHostPath({
    volume,
    type,
    mountAt
  }: {
    volume: VolumeFiles
    type: string
    mountAt?: string
  }): Promise<void> {
    if (mountAt !== undefined) throw new Error(blockDevicesUnsupported)
    await this.open(volume)
    const volumeRoot = await this.#withHostMounts(new PersistentDirectory(this.#folders, volume.name).path, volume)
    try {
      prepareHostPath(this.#node.toHostPath(volumeRoot), volume, type)
    } catch (error) {
      throw 'errno' in (error as Error) ? new Error(`${volume.at}: ${reasonOf(error as Error)}`) : error
    }
  }

  /**
   * Returns the container's mounts, and creates any volumes that do not exist yet. A nested mount is listed after its
   * parent.
   */
  prepareMounts(container: Container, imageRoot: ImageRootResolver): Promise<BindMount[]> {
    return this.#serializeForPod(container.pod.uid, async pod => {
      const mounts: BindMount[] = []
      const projected: BindMount[] = []
      for (const [index, mount] of container.mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path)).entries()) {
        const volume = container.volumes.find(({ name, of }) => name === mount.volume && of === mount.of) as VolumeFiles
        const privatePath = path.join(this.#containerFolder(container), String(index))
        const source = await this.#prepareSource(pod, volume, mount, privatePath, imageRoot).catch(error => {
          const subject = mount.subPath === volume.at ? 'volumeMount' : 'subPath for volumeMount'
          throw new Error(
            `failed to prepare ${subject} "${volume.of ?? mount.path}" of container "${container.name}": ${reasonOf(error)}`
          )
        })
        const access = accessOptionsOf(mount, volume)
        const propagation = mount.propagation === 'slave' ? 'rslave' : 'rprivate'
        const newMount: BindMount = {
          destination: mount.path,
          type: 'bind',
          source,
          options: ['rbind', propagation, ...access]
        }
        const parentMount = mounts.findLast(({ destination }) => mount.path.startsWith(`${destination}/`))
        if (parentMount !== undefined && projected.includes(parentMount)) this.#makeMountPoint(parentMount, newMount)
        if (!volume.kept) projected.push(newMount)
        mounts.push(newMount)
      }
      return mounts
    })
  }

  /** Returns the source path for a mount. `privatePath` is an unused path that is reserved for this mount. */
  async #prepareSource(
    pod: PodState,
    requested: VolumeFiles,
    mount: Mount,
    privatePath: string,
    imageRoot: ImageRootResolver
  ): Promise<string> {
    if (mount.propagation === 'shared')
      throw new Error('mountPropagation Bidirectional is not supported: real containers cannot mount')
    if (requested.isHugePages === true)
      throw new Error('an emptyDir of huge pages cannot be mounted in a user namespace: use medium Memory')
    const volume = withMappedOwners(requested, this.#ids)
    const subPath = (mount.subPath ?? '').slice(volume.at?.length ?? 0)
    if (volume.imageId !== undefined)
      return this.#resolveImmutableSubPath(await imageRoot(volume.imageId), subPath, false)
    // These are the files of a device.
    if (volume.folder !== undefined && volume.at !== undefined)
      return fs.realpathSync(path.join(volume.folder, mount.subPath ?? ''))
    if (volume.isFrozen === true) {
      writeAtomically(this.#node.toHostPath(privatePath), volume)
      return this.#resolveImmutableSubPath(privatePath, subPath, true)
    }
    if (!volume.kept)
      return pod.written.has(volume.name) ? this.#projectedFolder(volume.name) : this.#writeProjected(pod, volume)
    // fsGroup is applied on the disk, where the host's directories are not mounted.
    const disk = await this.#prepareWritable(pod, volume, mount)
    const volumeRoot = await (volume.faulty === undefined
      ? this.#withHostMounts(disk, volume)
      : this.#faultyMounts.mount(disk, volume.faulty, { path: mount.path, subPath: mount.subPath ?? '' }))
    if (volume.at === undefined && subPath === '') return volumeRoot
    return this.#bindVerified(
      volumeRoot,
      resolveSubPath(this.#node.toHostPath(volumeRoot), volume, subPath),
      privatePath
    )
  }

  /** A subPath of files that no container can change needs no mount of its own. */
  #resolveImmutableSubPath(volumeRoot: string, subPath: string, canCreate: boolean): string {
    const { handle, names } = resolveSubPath(
      this.#node.toHostPath(volumeRoot),
      { isNode: !canCreate },
      subPath,
      canCreate
    )
    handle.close()
    return path.join(volumeRoot, ...names)
  }

  #writeProjected(pod: PodState, volume: VolumeFiles): string {
    const folder = this.#projectedFolder(volume.name)
    if (!isDeepStrictEqual(pod.written.get(volume.name), volume)) writeAtomically(this.#node.toHostPath(folder), volume)
    pod.written.set(volume.name, volume)
    return folder
  }

  /** Returns the directory of a writable volume. fsGroup is applied when the pod first mounts it. */
  async #prepareWritable(pod: PodState, volume: VolumeFiles, { readOnly = false }: Mount): Promise<string> {
    const { name, at = '', folder, lasts = false, group } = volume
    const persistentPath = lasts ? new PersistentDirectory(this.#folders, name).path : undefined
    const volumeRoot = folder === undefined ? (persistentPath ?? this.#emptyDirFolder(name)) : fs.realpathSync(folder)
    if (pod.prepared.has(`${name}:${at}`)) return volumeRoot
    if (folder !== undefined && !fs.statSync(volumeRoot).isDirectory()) throw new Error(blockDevicesUnsupported)
    if (lasts) await this.open(volume)
    else if (folder === undefined) await this.#makeEmptyDir(volumeRoot, volume)
    if (group !== undefined) {
      const { handle } = resolveVolumeBase(this.#node.toHostPath(volumeRoot), volume)
      const options = { onlyIfRootDiffers: volume.groupPolicy === 'OnRootMismatch' }
      await setVolumeOwnership(handle.path, group, options)
        .catch(error => (readOnly && error.code === 'EROFS' ? undefined : Promise.reject(error)))
        .finally(() => handle.close())
    }
    pod.prepared.add(`${name}:${at}`)
    return volumeRoot
  }

  async #makeEmptyDir(folder: string, { filesystem, bytesMax, rootMode = 0o777 }: VolumeFiles): Promise<void> {
    // The mode of the parent directories prevents other host users from accessing the containers' files. An existing
    // emptyDir keeps its mode.
    if (fs.mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) fs.chmodSync(folder, rootMode)
    const options = [`mode=${rootMode.toString(8)}`, ...(bytesMax === undefined ? [] : [`size=${bytesMax}`])]
    if (filesystem === 'tmpfs')
      await this.#node.run(['mount', '-n', '-t', 'tmpfs', '-o', options.join(), 'tmpfs', folder])
  }

  /**
   * Bind-mounts a resolved path within `volumeRoot` at `target`.
   *
   * mount(8) takes a path, which a container may have replaced with a symlink since it was resolved (CVE-2017-1002101,
   * CVE-2021-25741). The mount is therefore used only if it is the same inode as the open handle. The directory is
   * checked too, because a symlink to the host path of a `--mount` would reach the same inode, but with write access.
   */
  async #bindVerified(volumeRoot: string, { handle, names }: ResolvedPath, target: string): Promise<string> {
    try {
      const hostPath = this.#node.toHostPath(target)
      fs.mkdirSync(handle.stats.isDirectory() ? hostPath : path.dirname(hostPath), { recursive: true })
      if (!handle.stats.isDirectory()) fs.writeFileSync(hostPath, '')
      const at = path.join(volumeRoot, ...names)
      const [directory, name] = handle.stats.isDirectory() ? [at, '.'] : [path.dirname(at), `./${path.basename(at)}`]
      // The error is discarded, because for a swapped path it could reveal information about the host's files.
      await mountInDirectory(this.#node, directory, '--rbind', name, target).catch(() => undefined)
      const [held, mounted] = [handle.path, hostPath].map(at => fs.statSync(at, { bigint: true })) as [
        fs.BigIntStats,
        fs.BigIntStats
      ]
      if (held.dev === mounted.dev && held.ino === mounted.ino) return target
      unmount(hostPath)
      throw new Error('it could not be mounted, or was replaced meanwhile')
    } finally {
      handle.close()
    }
  }

  #makeMountPoint(parentMount: BindMount, { destination, source }: BindMount): void {
    const isDirectory = fs.statSync(this.#node.toHostPath(source)).isDirectory()
    makeMountPoint(
      this.#node.toHostPath(parentMount.source),
      destination.slice(parentMount.destination.length),
      isDirectory
    )
  }

  async refresh(volumes: readonly VolumeFiles[]): Promise<void> {
    for (const volume of volumes.filter(({ kept, isFrozen }) => !kept && isFrozen !== true))
      await this.#serializeForPod(volume.name.split('/')[0] as string, async pod =>
        this.#writeProjected(pod, withMappedOwners(volume, this.#ids))
      )
  }

  async readFile({ volume, path: at, bytesMax }: VolumeFile): Promise<Uint8Array | null> {
    return readRegularFile(this.#node.toHostPath(this.#emptyDirFolder(volume)), at, bytesMax).catch(() => null)
  }

  /** Returns the disk usage of these emptyDirs, in bytes. */
  async measure(names: readonly string[]): Promise<Record<string, number>> {
    const bytes: Record<string, number> = {}
    for (const name of names) bytes[name] = await measureDirectory(this.#emptyDirFolder(name))
    return bytes
  }

  /** Removes a persistent volume. */
  removeVolume(name: string): Promise<void> {
    return new PersistentDirectory(this.#folders, name).remove()
  }

  /** Removes the mounts and files that only this container uses. */
  async release(container: Pick<Container, 'id' | 'pod'>): Promise<void> {
    if (this.#pods.has(container.pod.uid))
      await this.#serializeForPod(container.pod.uid, () => this.#removeMounts(this.#containerFolder(container)))
  }

  async removePod(uid: string): Promise<void> {
    await this.#serializeForPod(uid, async () => {
      const folder = path.join(this.#node.runFolder, 'volumes', uid)
      for (const name of listDirectory(this.#node.toHostPath(`${folder}/containers`)))
        await this.#removeMounts(`${folder}/containers/${name}`)
      await removeDirectory(this.#node.toHostPath(folder))
      await this.#faultyMounts.removePod(uid)
      // A tmpfs mounted there is invisible to this thread, and is detached when its mount point is removed.
      await removeDirectory(this.#emptyDirFolder(uid))
    }).finally(() => this.#pods.delete(uid))
  }

  /** Unmounts before it deletes the folder, because the mounted files belong to a volume and must be kept. */
  async #removeMounts(folder: string): Promise<void> {
    const hostPath = this.#node.toHostPath(folder)
    for (const name of listDirectory(hostPath)) ignoreErrors(['ENOTEMPTY'], () => unmount(path.join(hostPath, name)))
    await removeDirectory(hostPath)
  }

  #serializeForPod<T>(uid: string, operation: (pod: PodState) => Promise<T>): Promise<T> {
    const pod = this.#pods.getOrInsertComputed(uid, () => ({
      lastOperation: Promise.resolve(),
      written: new Map(),
      prepared: new Set()
    }))
    const done = pod.lastOperation.then(() => operation(pod))
    pod.lastOperation = done.catch(() => undefined)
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

function accessOptionsOf({ readOnly, isDeeplyReadOnly }: Mount, { hostMounts }: VolumeFiles): readonly string[] {
  // Without an option, each mount keeps its flags. Given `rw`, runc 1.2 and later would make a read-only mount
  // writable.
  if (hostMounts !== undefined) return readOnly === true ? ['rro'] : []
  return readOnly !== true ? ['rw'] : isDeeplyReadOnly === true ? ['ro', 'rro'] : ['ro']
}

const listDirectory = (folder: string): readonly string[] => (fs.existsSync(folder) ? fs.readdirSync(folder) : [])

const depthOf = (at: string): number => at.split('/').filter(part => part !== '').length

/** Describes the error without the host paths that Node.js includes in its messages. */
function reasonOf(error: NodeJS.ErrnoException): string {
  return getSystemErrorMap().get(error.errno ?? 0)?.[1] ?? error.message
}
