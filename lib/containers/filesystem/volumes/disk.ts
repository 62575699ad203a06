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
import { type VolumeFolders, volumePaths } from '../../directories/index.js'
import { confinementOf } from '../confined-links.js'
import { type DirectoryNode, type FileTree, type Inode, walk } from '../file-tree.js'
import { type HostTree, syncPath } from '../host-tree.js'
import { readVolumeFile } from './first-format.js'
import { DamagedFile, VolumeIndex } from './index-file.js'
import { VolumeTree } from './tree.js'

export interface DiskVolume {
  readonly tree: VolumeTree
  readonly was: OpenedVolume['was']
  /** Files that have disappeared although no container removed them. */
  readonly missing: readonly string[]
}

const filesPerTurnMax = 256
const asideEnding = '.aside'

export class VolumeDisk {
  readonly #index: string
  readonly #mark: string
  readonly directory: string
  /** The directory's name while it is being created or removed. */
  readonly #aside: string

  constructor(folders: VolumeFolders, name: string) {
    const { directory, index, mark } = volumePaths(folders, name)
    this.#index = index
    this.directory = directory
    this.#mark = mark
    this.#aside = this.directory + asideEnding
  }

  /**
   * Opens the volume, or creates it with the content that `first` returns. On failure, it leaves existing data
   * unchanged and throws an error with advice.
   */
  async open(bytesMax: number, nowMs: () => number, first: () => FileTree): Promise<DiskVolume> {
    try {
      const isNew = !exists(this.#index) && !exists(this.directory)
      const was = !isNew ? 'there' : exists(this.#mark) ? 'lost' : 'new'
      if (isNew) await this.#make(first(), nowMs)
      else if (exists(this.#index) && !VolumeIndex.isAt(this.#index)) await this.#make(readVolumeFile(fs.readFileSync(this.#index)), nowMs)
      if (!exists(this.directory) && exists(this.#aside)) {
        fs.renameSync(this.#aside, this.directory)
        await syncPath(fs.realpathSync(path.dirname(this.directory)))
      }
      this.check()
      const tree = new VolumeTree(this.directory, bytesMax, nowMs)
      const missing = await tree.load(new VolumeIndex(this.#index))
      if (!exists(this.#mark)) {
        fs.mkdirSync(path.dirname(this.#mark), { recursive: true, mode: 0o700 })
        fs.writeFileSync(this.#mark, '')
      }
      return { tree, was, missing }
    } catch (error) {
      throw error instanceof DamagedFile ? this.#damage(`${this.#index} is damaged: ${error.message}`) : error
    }
  }

  /** Throws if the index or the directory is missing. */
  check(): void {
    for (const part of [this.#index, this.directory]) if (!exists(part)) throw this.#damage(`the volume is damaged: ${part} is missing`)
  }

  #damage(what: string): Error {
    const parts = [this.#index, this.directory].filter(exists)
    const way = parts.length === 0 ? 'start the node again' : `move ${parts.join(' and ')} away`
    return new Error(`${what}. Restore a copy, or ${way} to begin with an empty volume`)
  }

  async #make(content: FileTree, nowMs: () => number): Promise<void> {
    if (exists(this.directory)) throw new DamagedFile('it was written by an earlier release than the directory next to it')
    await removeAll(this.#aside)
    fs.mkdirSync(this.#aside, { recursive: true, mode: 0o700 })
    const tree = new VolumeTree(this.#aside, Number.POSITIVE_INFINITY, nowMs)
    try {
      await copy(content, tree)
      await tree.sync()
      // Sync the parent folders too, because they may be new.
      for (const up of ['..', '../..', '../../..']) await syncPath(fs.realpathSync(path.join(this.#aside, up)))
    } catch (error) {
      await removeAll(this.#aside) // Remove the partial copy, so that it does not keep the disk full.
      throw error
    }
    new VolumeIndex(this.#index).replace(tree.changes())
  }

  /** Removes the volume without following its symlinks. */
  async remove(): Promise<void> {
    for (const mark of [this.#mark, confinementOf(this.directory)]) fs.rmSync(mark, { force: true })
    if (exists(this.directory)) {
      await removeAll(this.#aside)
      fs.renameSync(this.directory, this.#aside)
    }
    fs.rmSync(this.#index, { force: true })
    await removeAll(this.#aside)
  }
}

const exists = (at: string): boolean => fs.lstatSync(at, { throwIfNoEntry: false }) !== undefined

const removeAll = (at: string): Promise<void> => fs.promises.rm(at, { recursive: true, force: true })

export async function copy(from: FileTree, to: HostTree): Promise<void> {
  const { mode, uid, gid } = from.root
  to.setAccess(to.root, { mode, uid, gid })
  const copies = new Map<Inode, Inode>([[from.root, to.root]])
  for (const [, directory] of walk(from.root)) {
    if (directory.kind !== 'directory') continue
    const its = copies.get(directory) as DirectoryNode
    for (const [name, node] of directory.entries) {
      copies.set(node, to.enter(its, name, copies.get(node) ?? node))
      if (copies.size % filesPerTurnMax === 0) await setImmediate()
    }
    to.setTime(its, directory.mtimeMs)
  }
}
