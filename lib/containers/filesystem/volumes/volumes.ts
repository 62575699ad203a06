// Manages the named volumes that the containers of one thread share. Each volume is a mount on the node, and containers
// get copies of that mount.
//
// Most volumes are in memory. Those that must survive the thread are directories on the machine's disk, which only one
// of the machine's threads opens.

import * as fs from 'node:fs'
import type { OpenedVolume } from '../../../kubernetes/kubelet/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { PersistentDirectory, podFolderOf, type VolumeFolders } from '../../directories/index.js'
import type { ShellVolume, VolumePathRequest } from '../../shell/index.js'
import { openExternalTree, openSharedTree } from '../driver-managed-directory.js'
import { confineLinks, confinementMarkerPath } from '../forbid-escaping-symlinks.js'
import {
  type DirectoryNode,
  FileTree,
  type Inode,
  rootOwner,
  type SpecialFileType,
  walkTree
} from '../in-memory-filesystem.js'
import { addEntryAtPath, ensurePath, mountAtPath, newDirectory, rootViewOf } from '../mount-points.js'
import { filesystemOnDevice, Mount, makeFilesystem } from '../mounts.js'
import { bootNode, mountOnNode, unmountFromNode } from '../node-root.js'
import { copyTree, VolumeDisk } from './persistent-volume-storage.js'

export const volumeBytesMax = 128 << 20
const nodeBytesMax = 100 * 2 ** 30 // The `ephemeral-storage` capacity that a node reports.
const volumesMax = 4096
const reportedMissingMax = 3
const linkToData = '..data'
const sources = { ext4: '/dev/kabuki', tmpfs: 'tmpfs', cgroup2: 'cgroup' } as const
const encoder = new TextEncoder()
const intactVolume: OpenedVolume = { was: 'there', missingCount: 0, missing: [] }

export interface VolumesMachine {
  readonly nowMs: () => number
  /** True if the cluster also has real containers, which mount the same claims, hostPaths and folders. */
  readonly hasRealContainers?: boolean
  folders(): VolumeFolders
  podsFolder(): string
  log(event: string, fields: Readonly<Record<string, unknown>>): void
}

export class ShellVolumes {
  readonly #mounts = new Map<string, Mount>()
  readonly #onNode = new Map<string, { readonly mount: Mount; readonly nodePath: string }>()
  #node: Mount | undefined
  readonly #nowMs: () => number
  readonly #machine: VolumesMachine
  /** The open on-disk volumes, each with any findings from opening it that have not been reported yet. */
  readonly #onDisk = new Map<string, OpenedVolume>()
  /** The volumes that are stored in their pod's folder, which the kubelet removes. */
  readonly #emptyDirs = new Set<string>()
  /** The directories of the volumes that were moved from memory to disk. */
  readonly #movedToDisk = new Map<string, string>()
  readonly #operations = new Map<string, Promise<unknown>>()

  constructor(machine: VolumesMachine) {
    this.#nowMs = machine.nowMs
    this.#machine = machine
  }

  get(name: string): Mount | undefined {
    return this.#mounts.get(name)
  }

  /**
   * Creates a volume or opens an existing one. An in-memory volume gets the new content, unless `ifAbsent` is set.
   * Rejects if the volume cannot be used. Only on-disk volumes wait for I/O.
   */
  async set(volume: ShellVolume): Promise<Mount> {
    const { name, folder, lasts = false, isOnPodDisk = false, isOfOtherThread = false } = volume
    if (!this.#mounts.has(name) && this.#mounts.size >= volumesMax) throw new Error('there are too many volumes')
    if (folder !== undefined) return this.#openExternal(volume, folder)
    if (lasts && this.#machine.hasRealContainers === true && volume.devices === undefined)
      return this.#serialize(name, () => this.#openShared(volume))
    if (isOnPodDisk) this.#emptyDirs.add(name)
    if (!lasts && !isOnPodDisk) return this.#openInMemory(volume)
    if (isOfOtherThread) return this.#openExternal(volume, this.#diskOf(name).directory)
    return this.#serialize(name, () => this.#openPersistent(volume))
  }

  /** Like `set`, but also reports the state in which the volume was found on disk. That state is reported only once. */
  async open(volume: ShellVolume): Promise<OpenedVolume> {
    await this.set(volume)
    const report = this.#onDisk.get(volume.name)
    if (report !== undefined) this.#onDisk.set(volume.name, intactVolume)
    return report ?? intactVolume
  }

  /**
   * Returns the volume's directory on the host, for use by a host program. An in-memory volume is moved to a new
   * directory in `scratch`, and containers that already mounted it keep the in-memory copy. Rejects if the directory
   * cannot be shared.
   */
  async directoryOf(volume: ShellVolume, confinesLinks: boolean, scratch: string): Promise<string> {
    const { name, lasts = false } = volume
    const { tree } = await this.set(volume)
    const directory =
      lasts || this.#emptyDirs.has(name)
        ? this.#diskOf(name).directory
        : await this.#serialize(
            name,
            async () => this.#movedToDisk.get(name) ?? this.#moveToDisk(volume, tree, scratch)
          )
    if (confinesLinks) confineLinks(directory)
    return directory
  }

  async #moveToDisk(volume: ShellVolume, from: FileTree, scratch: string): Promise<string> {
    fs.mkdirSync(scratch, { recursive: true, mode: 0o700 })
    const directory = fs.realpathSync(fs.mkdtempSync(`${scratch}/volume-`))
    const tree = openExternalTree(directory, this.#nowMs)
    await copyTree(from, tree)
    this.#unmount(volume.name)
    this.#mount(volume, tree)
    this.#movedToDisk.set(volume.name, directory)
    return directory
  }

  #openInMemory(volume: ShellVolume): Mount {
    const { name, bytesMax = volumeBytesMax, ifAbsent = false, rootMode = 0o777 } = volume
    const existing = this.#mounts.get(name)
    const tree = existing?.tree ?? new FileTree(bytesMax, this.#nowMs, rootMode)
    if (existing === undefined || !ifAbsent) replaceContent(tree, volume)
    return applyDevicesAndGroup(existing ?? this.#mount(volume, tree), volume)
  }

  async #openPersistent(volume: ShellVolume): Promise<Mount> {
    const { name, rootMode = 0o777, isNode = false } = volume
    const bytesMax = isNode ? nodeBytesMax : Math.max(volumeBytesMax, volume.bytesMax ?? 0)
    const disk = this.#diskOf(name)
    const existing = this.#onDisk.has(name) ? this.#mounts.get(name) : undefined
    if (existing !== undefined) {
      disk.check()
      existing.tree.bytesMax = bytesMax // The claim may have been expanded.
      return applyDevicesAndGroup(existing, volume)
    }
    const { tree, was, missing } = await disk.open(bytesMax, this.#nowMs, () => {
      const initial = new FileTree(bytesMax, this.#nowMs, rootMode)
      replaceContent(initial, volume)
      return initial
    })
    const report = { was, missingCount: missing.length, missing: missing.slice(0, reportedMissingMax) }
    if (was === 'lost' || missing.length > 0)
      this.#machine.log('volume is damaged or missing', { directory: disk.directory, ...report })
    const mount = this.#mount(volume, tree)
    this.#onDisk.set(name, report)
    return applyDevicesAndGroup(mount, volume)
  }

  #openExternal(volume: ShellVolume, folder: string): Mount {
    const existing = this.#mounts.get(volume.name)
    if (existing !== undefined) return existing
    const tree = openExternalTree(folder, this.#nowMs)
    tree.root.isSharedWithRealContainers = this.#machine.hasRealContainers === true
    return applyDevicesAndGroup(this.#mount({ ...volume, isNode: false }, tree), volume)
  }

  async #openShared(volume: ShellVolume): Promise<Mount> {
    const { name } = volume
    const directory = new PersistentDirectory(this.#machine.folders(), name)
    const report = await directory.open(volume)
    if (report.was !== 'there' || !this.#onDisk.has(name)) this.#onDisk.set(name, report)
    return applyDevicesAndGroup(
      this.#mounts.get(name) ?? this.#mount(volume, openSharedTree(directory.path, this.#nowMs)),
      volume
    )
  }

  #diskOf(name: string): VolumeDisk {
    if (!this.#emptyDirs.has(name)) return new VolumeDisk(this.#machine.folders(), name)
    const pod = podFolderOf(this.#machine.podsFolder(), name.slice(0, name.indexOf('/')))
    return new VolumeDisk({ volumes: `${pod}/volumes`, marks: `${pod}/marks` }, name)
  }

  /** Runs the disk operations of one volume one at a time. */
  #serialize<T>(name: string, work: () => Promise<T>): Promise<T> {
    const done = (this.#operations.get(name) ?? Promise.resolve()).then(work)
    const release = (): void => {
      if (this.#operations.get(name) === last) this.#operations.delete(name)
    }
    const last = done.then(release, release)
    this.#operations.set(name, last)
    return done
  }

  #mount({ name, filesystem = 'ext4', bytesMax, nodePath, isNode = false }: ShellVolume, tree: FileTree): Mount {
    const options = bytesMax !== undefined && { options: `size=${Math.floor(bytesMax / 1024)}k` }
    const source = sources[filesystem]
    const mount = Mount.of(
      { tree, type: filesystem, source, ...(filesystem === 'tmpfs' && options) },
      { isShared: true }
    )
    if (isNode) this.#boot(mount)
    if (nodePath !== undefined) {
      if (this.#node !== undefined) mountOnNode(this.#node, mount, nodePath)
      this.#onNode.set(name, { mount, nodePath })
    }
    this.#mounts.set(name, mount)
    return mount
  }

  /** Sets up the node's root filesystem on first use, and mounts the volumes that already exist. */
  #boot(node: Mount): void {
    bootNode(node)
    for (const { mount, nodePath } of this.#onNode.values()) mountOnNode(node, mount, nodePath)
    this.#node = node
  }

  /**
   * Checks a path against its hostPath `type`, and creates it if the type asks for that. With `mountAt`, it instead
   * mounts the block device at that path, and `type` is the filesystem type. Returns an error message on failure.
   */
  async provide({ volume, path, type, mountAt }: VolumePathRequest): Promise<string | undefined> {
    const mount = await this.set(volume)
    if (mountAt !== undefined) return mountDevice(mount, path, type, mountAt)
    const node = rootViewOf(mount).nodeAt(path)
    if (node === undefined && type === 'DirectoryOrCreate') ensurePath(mount, path, newDirectory)
    else if (node === undefined && type === 'FileOrCreate') {
      if (rootViewOf(mount).nodeAt(path.replace(/\/[^/]*$/, '') || '/')?.kind !== 'directory')
        return `open ${path}: no such file or directory`
      ensurePath(mount, path, tree => tree.newFile(rootOwner, 0o644))
    } else if (kindOf(node) !== hostPathTypes[type]?.[0])
      return `hostPath type check failed: ${path} is not a ${hostPathTypes[type]?.[1] ?? type}`
    return undefined
  }

  /**
   * Removes a volume. Its files are deleted unless they are managed externally, or are in the pod's folder, which the
   * kubelet removes.
   */
  async remove(name: string): Promise<void> {
    if (this.#emptyDirs.has(name))
      return this.#serialize(name, async () => {
        this.#unmount(name)
        this.#emptyDirs.delete(name)
      })
    const moved = this.#movedToDisk.get(name)
    this.#movedToDisk.delete(name)
    if (moved !== undefined) {
      this.#unmount(name)
      for (const part of [moved, confinementMarkerPath(moved)])
        await fs.promises.rm(part, { recursive: true, force: true, maxRetries: 3 })
      return
    }
    if (this.#mounts.has(name) && !this.#onDisk.has(name)) return this.#unmount(name)
    await this.#serialize(name, async () => {
      this.#unmount(name)
      if (this.#machine.hasRealContainers === true)
        await new PersistentDirectory(this.#machine.folders(), name).remove()
      await this.#diskOf(name).remove()
    })
  }

  #unmount(name: string): void {
    const nodeMount = this.#onNode.get(name)
    this.#mounts.get(name)?.stopPropagation()
    for (const map of [this.#mounts, this.#onNode, this.#onDisk]) map.delete(name)
    if (nodeMount !== undefined && this.#node !== undefined) unmountFromNode(this.#node, nodeMount.nodePath)
  }
}

/** Creates the volume's block devices and applies its fsGroup. */
function applyDevicesAndGroup(mount: Mount, { devices = {}, group, groupAt, isProjected = false }: ShellVolume): Mount {
  for (const [at, deviceBytes] of Object.entries(devices))
    ensurePath(mount, at, tree => newBlockDevice(tree, deviceBytes))
  if (group !== undefined) applyFsGroup(mount, group, isProjected, groupAt)
  return mount
}

/** The file type that each hostPath type requires, and its name in error messages. */
const hostPathTypes: Readonly<Record<string, readonly [kind: Inode['kind'] | SpecialFileType, text: string]>> = {
  DirectoryOrCreate: ['directory', 'directory'],
  Directory: ['directory', 'directory'],
  FileOrCreate: ['file', 'file'],
  File: ['file', 'file'],
  Socket: ['socket', 'socket file'],
  CharDevice: ['character device', 'character device'],
  BlockDevice: ['block device', 'block device']
}

const newBlockDevice = (tree: FileTree, deviceBytes: number): Inode =>
  Object.assign(tree.newFile(rootOwner, 0o660), { special: 'block device' as const, deviceBytes })

/** Formats a device if it has no filesystem, and mounts it if it is not mounted yet. */
function mountDevice(top: Mount, path: string, type: string, at: string): string | undefined {
  const device = rootViewOf(top).locate(path)
  if (device?.node.kind !== 'file' || device.node.special !== 'block device') return `${path} is not a block device`
  const filesystem = filesystemOnDevice(device.node) ?? makeFilesystem(device.node, type, top.tree.nowMs)
  filesystem.tree.bytesMax = device.node.deviceBytes ?? filesystem.tree.bytesMax // The device may have been expanded.
  if (rootViewOf(top).locate(at)?.mount.tree !== filesystem.tree)
    mountAtPath(Mount.of({ ...filesystem, source: path }, { isShared: true }), top, at)
  return undefined
}

const kindOf = (node: Inode | undefined): Inode['kind'] | SpecialFileType | undefined =>
  (node?.kind === 'file' ? node.special : undefined) ?? node?.kind

// Content ------------------------------------------------------------------------------------------------

function replaceContent(tree: FileTree, { files, modes = {}, owners = {}, isProjected = false }: ShellVolume): void {
  const write = (into: DirectoryNode): void => {
    for (const [path, content] of Object.entries(files)) {
      if (path.endsWith('/')) {
        addEntryAtPath(tree, into, path, tree.newDirectory(rootOwner, getOwn(modes, path) ?? 0o755))
        continue
      }
      const file = tree.newFile({ uid: getOwn(owners, path) ?? 0, gid: 0 }, getOwn(modes, path) ?? 0o644)
      tree.write(file, typeof content === 'string' ? encoder.encode(content) : content, path)
      addEntryAtPath(tree, into, path, file)
    }
  }
  const old = [...tree.root.entries.keys()]
  if (isProjected) return writeProjected(tree, Object.keys(files), old, write)
  // An update without files does not erase what containers wrote.
  if (old.length > 0 && Object.keys(files).length === 0) return
  for (const name of old) tree.remove(tree.root, name)
  write(tree.root)
}

/**
 * Writes files like the kubelet's atomic writer. Each version is a timestamped directory behind the `..data` symlink,
 * and the visible files are symlinks through it. This runs synchronously, so no reader sees a partial update.
 */
function writeProjected(
  tree: FileTree,
  paths: readonly string[],
  old: readonly string[],
  write: (into: DirectoryNode) => void
): void {
  const stamp = new Date(tree.nowMs()).toISOString().slice(0, 19).replace(/[-T:]/g, '_')
  let name = `..${stamp}.0`
  for (let i = 1; old.includes(name); i++) name = `..${stamp}.${i}`
  const directory = tree.newDirectory(rootOwner, 0o755)
  write(directory)
  tree.enter(tree.root, name, directory)
  tree.enter(tree.root, linkToData, tree.newLink(rootOwner, name))
  const visibleNames = new Set(paths.map(path => path.replace(/^\/?([^/]*).*$/s, '$1')))
  for (const entryName of visibleNames)
    if (!old.includes(entryName))
      tree.enter(tree.root, entryName, tree.newLink(rootOwner, `${linkToData}/${entryName}`))
  for (const entryName of old)
    if (entryName !== linkToData && !visibleNames.has(entryName)) tree.remove(tree.root, entryName)
}

/**
 * Assigns all files to a group, which also gets write access unless the volume is read-only. This follows upstream's
 * SetVolumeOwnership.
 */
function applyFsGroup(mount: Mount, gid: number, isReadOnly: boolean, at = '/'): void {
  const access = isReadOnly ? 0o440 : 0o660
  const top = rootViewOf(mount).locate(at)
  if (top === undefined) return
  for (const [, node] of walkTree(top.node)) {
    const added = node.kind === 'link' ? 0 : node.kind === 'file' ? access : access | 0o2110
    top.mount.tree.setAccess(node, { gid, mode: node.mode | added })
  }
}
