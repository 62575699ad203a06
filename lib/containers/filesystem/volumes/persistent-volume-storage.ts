// Stores the volumes that survive a machine's restart. Each is a directory of real files plus an index file
// (docs/reference/volumes.md).
//
// A volume exists exactly while its index exists. The directory is filled under a temporary name before the index is
// written, and gets that name again before the index is removed. After a crash a volume is therefore complete or
// absent, and a directory or an index alone means damage. Migration is equally safe, because the index replaces the
// single file of format 1.
//
// A marker file outside the machine's disk records that the volume existed, even if that whole disk is lost.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { OpenedVolume } from '../../../kubernetes/kubelet/index.js'
import { replaceFile, syncPath } from '../../../runtime/platform/index.js'
import { type VolumeFolders, volumePaths } from '../../directories/index.js'
import { confinementMarkerPath } from '../forbid-escaping-symlinks.js'
import type { HostTree } from '../host-directory-tree.js'
import { type DirectoryNode, type FileTree, type Inode, walkTree } from '../in-memory-filesystem.js'
import { VolumeTree } from './directory-with-permissions-index.js'
import { DamagedFileError, VolumeIndex } from './file-ownership-index.js'
import { readLegacyVolumeFile } from './legacy-format.js'

export interface DiskVolume {
  readonly tree: VolumeTree
  readonly was: OpenedVolume['was']
  /** Files that have disappeared although no container removed them. */
  readonly missing: readonly string[]
}

const filesPerTurnMax = 256
const tempSuffix = '.aside'

export class VolumeDisk {
  readonly #indexFile: string
  readonly #markerFile: string
  readonly directory: string
  /** The directory's name while it is being created or removed. */
  readonly #tempDirectory: string

  constructor(folders: VolumeFolders, name: string) {
    const { directory, index, mark } = volumePaths(folders, name)
    this.#indexFile = index
    this.directory = directory
    this.#markerFile = mark
    this.#tempDirectory = this.directory + tempSuffix
  }

  /**
   * Opens the volume, or creates it with the content that `initialContent` returns. On failure, it leaves existing data
   * unchanged and throws an error with advice.
   */
  async open(bytesMax: number, nowMs: () => number, initialContent: () => FileTree): Promise<DiskVolume> {
    try {
      const isNew = !exists(this.#indexFile) && !exists(this.directory)
      const was = !isNew ? 'there' : exists(this.#markerFile) ? 'lost' : 'new'
      if (isNew) await this.#create(initialContent(), nowMs)
      else if (exists(this.#indexFile) && !VolumeIndex.isIndexFile(this.#indexFile))
        await this.#create(readLegacyVolumeFile(fs.readFileSync(this.#indexFile)), nowMs)
      if (!exists(this.directory) && exists(this.#tempDirectory)) {
        replaceFile(this.#tempDirectory, this.directory)
        await syncPath(fs.realpathSync(path.dirname(this.directory)))
      }
      this.check()
      const tree = new VolumeTree(this.directory, bytesMax, nowMs)
      const missing = await tree.load(new VolumeIndex(this.#indexFile))
      if (!exists(this.#markerFile)) {
        fs.mkdirSync(path.dirname(this.#markerFile), { recursive: true, mode: 0o700 })
        fs.writeFileSync(this.#markerFile, '')
      }
      return { tree, was, missing }
    } catch (error) {
      throw error instanceof DamagedFileError
        ? this.#damageError(`${this.#indexFile} is damaged: ${error.message}`)
        : error
    }
  }

  /** Throws if the index or the directory is missing. */
  check(): void {
    for (const part of [this.#indexFile, this.directory])
      if (!exists(part)) throw this.#damageError(`the volume is damaged: ${part} is missing`)
  }

  #damageError(problem: string): Error {
    const parts = [this.#indexFile, this.directory].filter(exists)
    const remedy = parts.length === 0 ? 'start the node again' : `move ${parts.join(' and ')} away`
    return new Error(`${problem}. Restore a copy, or ${remedy} to begin with an empty volume`)
  }

  async #create(content: FileTree, nowMs: () => number): Promise<void> {
    if (exists(this.directory))
      throw new DamagedFileError('it was written by an earlier release than the directory next to it')
    await removeAll(this.#tempDirectory)
    fs.mkdirSync(this.#tempDirectory, { recursive: true, mode: 0o700 })
    const tree = new VolumeTree(this.#tempDirectory, Number.POSITIVE_INFINITY, nowMs)
    try {
      await copyTree(content, tree)
      await tree.sync()
      // Sync the parent folders too, because they may be new.
      for (const up of ['..', '../..', '../../..']) await syncPath(fs.realpathSync(path.join(this.#tempDirectory, up)))
    } catch (error) {
      await removeAll(this.#tempDirectory) // Remove the partial copy, so that it does not keep the disk full.
      throw error
    }
    new VolumeIndex(this.#indexFile).replace(tree.changes())
  }

  /** Removes the volume without following its symlinks. */
  async remove(): Promise<void> {
    for (const mark of [this.#markerFile, confinementMarkerPath(this.directory)]) fs.rmSync(mark, { force: true })
    if (exists(this.directory)) {
      await removeAll(this.#tempDirectory)
      replaceFile(this.directory, this.#tempDirectory)
    }
    fs.rmSync(this.#indexFile, { force: true })
    await removeAll(this.#tempDirectory)
  }
}

const exists = (file: string): boolean => fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined

const removeAll = (file: string): Promise<void> => fs.promises.rm(file, { recursive: true, force: true })

export async function copyTree(from: FileTree, to: HostTree): Promise<void> {
  const { mode, uid, gid } = from.root
  to.setAccess(to.root, { mode, uid, gid })
  const copies = new Map<Inode, Inode>([[from.root, to.root]])
  for (const [, directory] of walkTree(from.root)) {
    if (directory.kind !== 'directory') continue
    const target = copies.get(directory) as DirectoryNode
    for (const [name, node] of directory.entries) {
      copies.set(node, to.enter(target, name, copies.get(node) ?? node))
      if (copies.size % filesPerTurnMax === 0) await setImmediate()
    }
    to.setTime(target, directory.mtimeMs)
  }
}
