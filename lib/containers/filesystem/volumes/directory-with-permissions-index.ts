// Combines the directory of a claim, or of a node's hostPath volumes, with the index that stores its owners and modes.
//
// The files on disk are authoritative. A file that is not in the index belongs to root, and an indexed file that is not
// on disk is reported as missing. Real files have the permissions that containers see, plus those that kabuki's user
// needs to read, write and remove them. Memory use depends on the number of files, which is limited, and not on their
// content.

import * as fs from 'node:fs'
import * as posix from 'node:path/posix'
import { setImmediate } from 'node:timers/promises'
import { fileKeyOf } from '../../../runtime/platform/index.js'
import { isDiskFullError } from '../../../runtime/threads/index.js'
import { HostTree, type TreeChange } from '../host-directory-tree.js'
import {
  attributesOf,
  type HostDirectory,
  type HostInode,
  type InodeFinder,
  newInode,
  type SharedInode,
  withOpenFile
} from '../host-inodes.js'
import { FileError, type Inode } from '../in-memory-filesystem.js'
import type { VolumeIndex } from './file-ownership-index.js'

/** A file as the index records it. For a directory that the host created, the index may know only its children. */
interface IndexEntry {
  known?: { readonly kind: Inode['kind']; readonly inode: SharedInode }
  entries?: Map<string, IndexEntry>
}

const filesMax = 1 << 17
const filesPerTurnMax = 1024
const writebackMs = 60_000 // Linux writes unsynced data to disk within this time.

const findInode: InodeFinder = (stats, known) => known ?? newInode(attributesOf(stats))

export class VolumeTree extends HostTree {
  #index: VolumeIndex | undefined // This is undefined while the volume is being created.
  #fileCount = 0

  constructor(folder: string, bytesMax: number, nowMs: () => number) {
    super(folder, bytesMax, nowMs, findInode)
  }

  /**
   * Measures the files on disk, and applies the owners and modes from the index. Returns the indexed paths that are
   * missing.
   */
  async load(index: VolumeIndex): Promise<readonly string[]> {
    const { changes, indeterminate } = index.read()
    const top: IndexEntry = {}
    for (const change of changes) replay(top, change)
    if (indeterminate !== undefined && this.#wasApplied(indeterminate)) replay(top, indeterminate)
    if (top.known !== undefined) this.root.inode = top.known.inode
    const missing: string[] = []
    await this.#scan(this.root, top, missing, new Set())
    if (missing.length > 0) index.isStale = true
    this.#index = index
    return missing
  }

  #wasApplied(change: TreeChange): boolean {
    const exists = (path: string): boolean => {
      let node: HostInode | undefined = this.root
      for (const name of path.split('/').slice(1))
        node = node?.kind === 'directory' ? node.entries.get(name) : undefined
      return node !== undefined
    }
    return change.op === 'move' ? !exists(change.from) : exists(change.path) !== (change.op === 'remove')
  }

  /** Scans a directory recursively. `counted` holds the keys of hard-linked files whose size was already counted. */
  async #scan(
    directory: HostDirectory,
    indexEntry: IndexEntry | undefined,
    missing: string[],
    counted: Set<string>
  ): Promise<void> {
    const hostPath = directory.path
    if (isRecent(fs.lstatSync(hostPath))) this.unsynced.add(directory)
    for (const name of directory.entries.names()) {
      const entry = directory.entries.diskNames.find(hostPath, name)
      const node = directory.entries.updateEntry(name, entry)
      if (node === undefined || entry === undefined) continue
      const { stats } = entry
      const childEntry = indexEntry?.entries?.get(name)
      if (childEntry?.known?.kind === node.kind) node.inode = childEntry.known.inode
      if (node.kind === 'file' && !counted.has(fileKeyOf(stats))) this.usedBytes += stats.size
      if (node.kind === 'file' && stats.nlink > 1) counted.add(fileKeyOf(stats))
      if (node.kind === 'file' && isRecent(stats)) this.unsynced.add(node)
      if (++this.#fileCount % filesPerTurnMax === 0) await setImmediate()
      if (node.kind === 'directory') await this.#scan(node, childEntry, missing, counted)
    }
    for (const name of indexEntry?.entries?.keys() ?? [])
      if (!directory.entries.cache.has(name)) missing.push(`${directory.treePath}/${name}`)
  }

  /** Yields the changes that would recreate this tree. */
  *changes(node: HostInode = this.root, path = '', names = new Map<SharedInode, string>()): Generator<TreeChange> {
    const from = names.get(node.inode)
    yield from === undefined
      ? { op: 'make', path, kind: node.kind, ...node.inode.attributes }
      : { op: 'link', path, from }
    if (node.kind === 'file') names.set(node.inode, path)
    if (node.kind === 'directory')
      for (const [name, child] of node.entries.cache) yield* this.changes(child, `${path}/${name}`, names)
  }

  protected record(change: TreeChange, apply: () => void): void {
    const index = this.#index
    if (index === undefined) return apply()
    const isNew = change.op === 'make' || change.op === 'link'
    if (isNew && this.#fileCount >= filesMax) throw new FileError('ENOSPC', `a volume holds ${filesMax} files`)
    try {
      index.reserve(change, () => this.changes())
    } catch (error) {
      if (change.op !== 'remove' || !isDiskFullError(error)) throw error
      // A removal must succeed even if the index cannot be written, because removing files is how a full disk is freed.
      index.isStale = true
      return apply()
    }
    index.add(change, apply)
    if (isNew) this.#fileCount++
  }

  protected storeAttributes({ kind, mode, path }: HostInode): void {
    if (kind === 'link') return
    const hostMode = (mode & 0o777) | (kind === 'file' ? 0o600 : 0o700)
    try {
      withOpenFile(path, fs.constants.O_RDONLY, descriptor => fs.fchmodSync(descriptor, hostMode))
    } catch (error) {
      // Ignore the error if the file belongs to another user or its filesystem has no modes. Containers see the mode
      // from the index.
      if (!['EPERM', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }

  protected onUnlinked(): void {
    this.#fileCount--
  }

  protected override async flush(): Promise<void> {
    await super.flush()
    if (this.#index?.isStale === true) this.#index.replace(this.changes())
    await this.#index?.sync()
  }
}

/**
 * A recently changed file may hold unsynced writes from before the thread restarted, so the next `sync` must include
 * it.
 */
const isRecent = ({ ctimeMs }: fs.Stats): boolean => ctimeMs > Date.now() - writebackMs

function replay(top: IndexEntry, change: TreeChange): void {
  const { path } = change
  const parentEntries = (at: string): Map<string, IndexEntry> => entriesOf(ensureIndexEntry(top, posix.dirname(at)))
  switch (change.op) {
    case 'remove':
      return void parentEntries(path).delete(posix.basename(path))
    case 'move':
      parentEntries(path).set(posix.basename(path), ensureIndexEntry(top, change.from))
      return void parentEntries(change.from).delete(posix.basename(change.from))
    case 'link':
      return void parentEntries(path).set(posix.basename(path), { ...ensureIndexEntry(top, change.from) })
    default: {
      const { op, path: _, kind, ...attributes } = change
      const indexEntry = ensureIndexEntry(top, path)
      if (op === 'make') delete indexEntry.entries
      if (op === 'set' && indexEntry.known?.kind === kind) indexEntry.known.inode.attributes = attributes
      else indexEntry.known = { kind, inode: newInode(attributes) }
    }
  }
}

function entriesOf(indexEntry: IndexEntry): Map<string, IndexEntry> {
  indexEntry.entries ??= new Map()
  return indexEntry.entries
}

/** Returns the index entry for a path, and creates it if it is missing. */
function ensureIndexEntry(top: IndexEntry, path: string): IndexEntry {
  let indexEntry = top
  for (const name of path.split('/').filter(part => part !== '')) {
    const entries = entriesOf(indexEntry)
    indexEntry = entries.getOrInsert(name, {})
  }
  return indexEntry
}
