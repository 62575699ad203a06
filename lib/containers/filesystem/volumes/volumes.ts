// Manages the named volumes that the containers of one thread share. Each volume is a mount on the node, and containers
// get copies of that mount.
//
// Most volumes are in memory. Those that must survive the thread are directories on the machine's disk, which only one
// of the machine's threads opens.

import * as fs from 'node:fs'
import type { OpenedVolume } from '../../../kubernetes/kubelet/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { LastingDirectory, podFolderOf, type VolumeFolders } from '../../directories/index.js'
import type { ProvidedPlace, ShellVolume } from '../../shell/index.js'
import { confineLinks, confinementOf } from '../confined-links.js'
import { type DirectoryNode, FileTree, type Inode, root, type Special, walk } from '../file-tree.js'
import { lentTreeOf, sharedTreeOf } from '../lent-tree.js'
import { enterAt, mountedAt, newDirectory, providedAt, viewOf } from '../mount-points.js'
import { format, formatOf, Mount } from '../mounts.js'
import { bootNode, hideOnNode, showOnNode } from '../node-root.js'
import { copy, VolumeDisk } from './disk.js'

export const volumeBytesMax = 128 << 20
const nodeBytesMax = 100 * 2 ** 30 // The `ephemeral-storage` capacity that a node reports.
const volumesMax = 4096
const missingToldMax = 3
const linkToData = '..data'
const sources = { ext4: '/dev/kabuki', tmpfs: 'tmpfs', cgroup2: 'cgroup' } as const
const encoder = new TextEncoder()
const nothingToTell: OpenedVolume = { was: 'there', missingCount: 0, missing: [] }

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
  readonly #emptyDirs = new Set<string>() // The volumes that are stored in their pod's folder, which the kubelet removes.
  readonly #moved = new Map<string, string>() // The directories of the volumes that were moved from memory to disk.
  readonly #busy = new Map<string, Promise<unknown>>()

  constructor(machine: VolumesMachine) {
    this.#nowMs = machine.nowMs
    this.#machine = machine
  }

  get(name: string): Mount | undefined {
    return this.#mounts.get(name)
  }

  /** Creates a volume or replaces its content. Rejects if the volume cannot be used. Only on-disk volumes wait for I/O. */
  async set(volume: ShellVolume): Promise<Mount> {
    const { name, folder, lasts = false, isOnPodDisk = false, isOfOtherThread = false } = volume
    if (!this.#mounts.has(name) && this.#mounts.size >= volumesMax) throw new Error('there are too many volumes')
    if (folder !== undefined) return this.#lent(volume, folder)
    if (lasts && this.#machine.hasRealContainers === true && volume.devices === undefined)
      return this.#queued(name, () => this.#shared(volume))
    if (isOnPodDisk) this.#emptyDirs.add(name)
    if (!lasts && !isOnPodDisk) return this.#inMemory(volume)
    if (isOfOtherThread) return this.#lent(volume, this.#diskOf(name).directory)
    return this.#queued(name, () => this.#lasting(volume))
  }

  /** Like `set`, but also reports the state in which the volume was found on disk. That state is reported only once. */
  async open(volume: ShellVolume): Promise<OpenedVolume> {
    await this.set(volume)
    const found = this.#onDisk.get(volume.name)
    if (found !== undefined) this.#onDisk.set(volume.name, nothingToTell)
    return found ?? nothingToTell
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
        : await this.#queued(name, async () => this.#moved.get(name) ?? this.#moveToDisk(volume, tree, scratch))
    if (confinesLinks) confineLinks(directory)
    return directory
  }

  async #moveToDisk(volume: ShellVolume, from: FileTree, scratch: string): Promise<string> {
    fs.mkdirSync(scratch, { recursive: true, mode: 0o700 })
    const directory = fs.realpathSync(fs.mkdtempSync(`${scratch}/volume-`))
    const tree = lentTreeOf(directory, this.#nowMs)
    await copy(from, tree)
    this.#unmount(volume.name)
    this.#mount(volume, tree)
    this.#moved.set(volume.name, directory)
    return directory
  }

  #inMemory(volume: ShellVolume): Mount {
    const { name, bytesMax = volumeBytesMax, ifAbsent = false, rootMode = 0o777 } = volume
    const known = this.#mounts.get(name)
    const tree = known?.tree ?? new FileTree(bytesMax, this.#nowMs, rootMode)
    if (known === undefined || !ifAbsent) refill(tree, volume)
    return furnished(known ?? this.#mount(volume, tree), volume)
  }

  async #lasting(volume: ShellVolume): Promise<Mount> {
    const { name, rootMode = 0o777, isNode = false } = volume
    const bytesMax = isNode ? nodeBytesMax : Math.max(volumeBytesMax, volume.bytesMax ?? 0)
    const disk = this.#diskOf(name)
    const known = this.#onDisk.has(name) ? this.#mounts.get(name) : undefined
    if (known !== undefined) {
      disk.check()
      known.tree.bytesMax = bytesMax // The claim may have been expanded.
      return furnished(known, volume)
    }
    const { tree, was, missing } = await disk.open(bytesMax, this.#nowMs, () => {
      const first = new FileTree(bytesMax, this.#nowMs, rootMode)
      refill(first, volume)
      return first
    })
    const found = { was, missingCount: missing.length, missing: missing.slice(0, missingToldMax) }
    if (was === 'lost' || missing.length > 0) this.#machine.log('volume is damaged or missing', { directory: disk.directory, ...found })
    const mount = this.#mount(volume, tree)
    this.#onDisk.set(name, found)
    return furnished(mount, volume)
  }

  #lent(volume: ShellVolume, folder: string): Mount {
    const known = this.#mounts.get(volume.name)
    if (known !== undefined) return known
    const tree = lentTreeOf(folder, this.#nowMs)
    tree.root.isContested = this.#machine.hasRealContainers === true
    return furnished(this.#mount({ ...volume, isNode: false }, tree), volume)
  }

  async #shared(volume: ShellVolume): Promise<Mount> {
    const { name } = volume
    const directory = new LastingDirectory(this.#machine.folders(), name)
    const found = await directory.open(volume)
    if (found.was !== 'there' || !this.#onDisk.has(name)) this.#onDisk.set(name, found)
    return furnished(this.#mounts.get(name) ?? this.#mount(volume, sharedTreeOf(directory.path, this.#nowMs)), volume)
  }

  #diskOf(name: string): VolumeDisk {
    if (!this.#emptyDirs.has(name)) return new VolumeDisk(this.#machine.folders(), name)
    const pod = podFolderOf(this.#machine.podsFolder(), name.slice(0, name.indexOf('/')))
    return new VolumeDisk({ volumes: `${pod}/volumes`, marks: `${pod}/marks` }, name)
  }

  /** Runs the disk operations of one volume one at a time. */
  #queued<T>(name: string, work: () => Promise<T>): Promise<T> {
    const done = (this.#busy.get(name) ?? Promise.resolve()).then(work)
    const over = (): void => {
      if (this.#busy.get(name) === last) this.#busy.delete(name)
    }
    const last = done.then(over, over)
    this.#busy.set(name, last)
    return done
  }

  #mount({ name, filesystem = 'ext4', bytesMax, nodePath, isNode = false }: ShellVolume, tree: FileTree): Mount {
    const options = bytesMax !== undefined && { options: `size=${Math.floor(bytesMax / 1024)}k` }
    const source = sources[filesystem]
    const mount = Mount.of({ tree, type: filesystem, source, ...(filesystem === 'tmpfs' && options) }, { isShared: true })
    if (isNode) this.#boot(mount)
    if (nodePath !== undefined) {
      if (this.#node !== undefined) showOnNode(this.#node, mount, nodePath)
      this.#onNode.set(name, { mount, nodePath })
    }
    this.#mounts.set(name, mount)
    return mount
  }

  /** Sets up the node's root filesystem on first use, and mounts the volumes that already exist. */
  #boot(node: Mount): void {
    bootNode(node)
    for (const { mount, nodePath } of this.#onNode.values()) showOnNode(node, mount, nodePath)
    this.#node = node
  }

  /**
   * Checks a path against its hostPath `type`, and creates it if the type asks for that. Returns the kubelet's error
   * message on failure.
   */
  async provide({ volume, path, type, mountAt }: ProvidedPlace): Promise<string | undefined> {
    const mount = await this.set(volume)
    if (mountAt !== undefined) return mountDevice(mount, path, type, mountAt)
    const node = viewOf(mount).nodeAt(path)
    if (node === undefined && type === 'DirectoryOrCreate') providedAt(mount, path, newDirectory)
    else if (node === undefined && type === 'FileOrCreate') {
      if (viewOf(mount).nodeAt(path.replace(/\/[^/]*$/, '') || '/')?.kind !== 'directory') return `open ${path}: no such file or directory`
      providedAt(mount, path, tree => tree.newFile(root, 0o644))
    } else if (kindOf(node) !== kinds[type]?.[0]) return `hostPath type check failed: ${path} is not a ${kinds[type]?.[1] ?? type}`
    return undefined
  }

  /** Removes a volume. Its files are deleted unless they are managed externally. */
  async remove(name: string): Promise<void> {
    if (this.#emptyDirs.has(name))
      return this.#queued(name, async () => {
        this.#unmount(name)
        this.#emptyDirs.delete(name)
      })
    const moved = this.#moved.get(name)
    this.#moved.delete(name)
    if (moved !== undefined) {
      this.#unmount(name)
      for (const part of [moved, confinementOf(moved)]) await fs.promises.rm(part, { recursive: true, force: true, maxRetries: 3 })
      return
    }
    if (this.#mounts.has(name) && !this.#onDisk.has(name)) return this.#unmount(name)
    await this.#queued(name, async () => {
      this.#unmount(name)
      if (this.#machine.hasRealContainers === true) await new LastingDirectory(this.#machine.folders(), name).remove()
      await this.#diskOf(name).remove()
    })
  }

  #unmount(name: string): void {
    const shown = this.#onNode.get(name)
    this.#mounts.get(name)?.forget()
    for (const known of [this.#mounts, this.#onNode, this.#onDisk]) known.delete(name)
    if (shown !== undefined && this.#node !== undefined) hideOnNode(this.#node, shown.nodePath)
  }
}

/** Creates the volume's block devices and applies its fsGroup. */
function furnished(mount: Mount, { devices = {}, group, groupAt, isProjected = false }: ShellVolume): Mount {
  for (const [at, deviceBytes] of Object.entries(devices)) providedAt(mount, at, tree => deviceIn(tree, deviceBytes))
  if (group !== undefined) giveTo(mount, group, isProjected, groupAt)
  return mount
}

/** The file type that each hostPath type requires, and its name in error messages. */
const kinds: Readonly<Record<string, readonly [kind: Inode['kind'] | Special, text: string]>> = {
  DirectoryOrCreate: ['directory', 'directory'],
  Directory: ['directory', 'directory'],
  FileOrCreate: ['file', 'file'],
  File: ['file', 'file'],
  Socket: ['socket', 'socket file'],
  CharDevice: ['character device', 'character device'],
  BlockDevice: ['block device', 'block device']
}

const deviceIn = (tree: FileTree, deviceBytes: number): Inode =>
  Object.assign(tree.newFile(root, 0o660), { special: 'block device' as const, deviceBytes })

/** Formats a device if it has no filesystem, and mounts it if it is not mounted yet. */
function mountDevice(top: Mount, path: string, type: string, at: string): string | undefined {
  const device = viewOf(top).spotOf(path)
  if (device?.node.kind !== 'file' || device.node.special !== 'block device') return `${path} is not a block device`
  const made = formatOf(device.node) ?? format(device.node, type, top.tree.nowMs)
  made.tree.bytesMax = device.node.deviceBytes ?? made.tree.bytesMax // The device may have been expanded.
  if (viewOf(top).spotOf(at)?.mount.tree !== made.tree) mountedAt(Mount.of({ ...made, source: path }, { isShared: true }), top, at)
  return undefined
}

const kindOf = (node: Inode | undefined): Inode['kind'] | Special | undefined =>
  (node?.kind === 'file' ? node.special : undefined) ?? node?.kind

// Content ------------------------------------------------------------------------------------------------

function refill(tree: FileTree, { files, modes = {}, owners = {}, isProjected = false }: ShellVolume): void {
  const write = (into: DirectoryNode): void => {
    for (const [path, content] of Object.entries(files)) {
      if (path.endsWith('/')) {
        enterAt(tree, into, path, tree.newDirectory(root, getOwn(modes, path) ?? 0o755))
        continue
      }
      const file = tree.newFile({ uid: getOwn(owners, path) ?? 0, gid: 0 }, getOwn(modes, path) ?? 0o644)
      tree.write(file, typeof content === 'string' ? encoder.encode(content) : content, path)
      enterAt(tree, into, path, file)
    }
  }
  const old = [...tree.root.entries.keys()]
  if (isProjected) return project(tree, Object.keys(files), old, write)
  if (old.length > 0 && Object.keys(files).length === 0) return // An update without files does not erase what containers wrote.
  for (const name of old) tree.remove(tree.root, name)
  write(tree.root)
}

/**
 * Writes files like the kubelet's atomic writer. Each version is a timestamped directory behind the `..data` symlink,
 * and the visible files are symlinks through it. This runs synchronously, so no reader sees a partial update.
 */
function project(tree: FileTree, paths: readonly string[], old: readonly string[], write: (into: DirectoryNode) => void): void {
  const stamp = new Date(tree.nowMs()).toISOString().slice(0, 19).replace(/[-T:]/g, '_')
  let name = `..${stamp}.0`
  for (let i = 1; old.includes(name); i++) name = `..${stamp}.${i}`
  const directory = tree.newDirectory(root, 0o755)
  write(directory)
  tree.enter(tree.root, name, directory)
  tree.enter(tree.root, linkToData, tree.newLink(root, name))
  const shown = new Set(paths.map(path => path.replace(/^\/?([^/]*).*$/s, '$1')))
  for (const one of shown) if (!old.includes(one)) tree.enter(tree.root, one, tree.newLink(root, `${linkToData}/${one}`))
  for (const one of old) if (one !== linkToData && !shown.has(one)) tree.remove(tree.root, one)
}

/**
 * Assigns all files to a group, which also gets write access unless the volume is read-only. This follows upstream's
 * SetVolumeOwnership.
 */
function giveTo(mount: Mount, gid: number, isReadOnly: boolean, at = '/'): void {
  const access = isReadOnly ? 0o440 : 0o660
  const top = viewOf(mount).spotOf(at)
  if (top === undefined) return
  for (const [, node] of walk(top.node)) {
    const added = node.kind === 'link' ? 0 : node.kind === 'file' ? access : access | 0o2110
    top.mount.tree.setAccess(node, { gid, mode: node.mode | added })
  }
}
