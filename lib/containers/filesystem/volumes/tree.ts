// Combines the directory of a claim, or of a node's hostPath volumes, with the index that stores its owners and modes.
//
// The files on disk are authoritative. A file that is not in the index belongs to root, and an indexed file that is not
// on disk is reported as missing. Real files have the permissions that containers see, plus those that kabuki's user
// needs to read, write and remove them. Memory use depends on the number of files, which is limited, and not on their
// content.

import * as fs from 'node:fs'
import * as posix from 'node:path/posix'
import { setImmediate } from 'node:timers/promises'
import { isFull } from '../../../runtime/threads/index.js'
import { FileFault, type Inode } from '../file-tree.js'
import { attributesOf, type HostDirectory, type HostInode, type InodeFinder, newInode, opened, type SharedInode } from '../host-nodes.js'
import { type Change, HostTree } from '../host-tree.js'
import type { VolumeIndex } from './index-file.js'

/** A file as the index records it. For a directory that the host created, the index may know only its children. */
interface Listed {
  known?: { readonly kind: Inode['kind']; readonly inode: SharedInode }
  entries?: Map<string, Listed>
}

const filesMax = 1 << 17
const filesPerTurnMax = 1024
const writebackMs = 60_000 // Linux writes unsynced data to disk within this time.

const find: InodeFinder = (stats, known) => known ?? newInode(attributesOf(stats))

export class VolumeTree extends HostTree {
  #index: VolumeIndex | undefined // This is undefined while the volume is being created.
  #files = 0

  constructor(folder: string, bytesMax: number, nowMs: () => number) {
    super(folder, bytesMax, nowMs, find)
  }

  /** Measures the files on disk, and applies the owners and modes from the index. Returns the indexed paths that are missing. */
  async load(index: VolumeIndex): Promise<readonly string[]> {
    const { changes, doubtful } = index.read()
    const top: Listed = {}
    for (const change of changes) replay(top, change)
    if (doubtful !== undefined && this.#wasMade(doubtful)) replay(top, doubtful)
    if (top.known !== undefined) this.root.inode = top.known.inode
    const missing: string[] = []
    await this.#scan(this.root, top, missing, new Set())
    if (missing.length > 0) index.isBehind = true
    this.#index = index
    return missing
  }

  #wasMade(change: Change): boolean {
    const isThere = (path: string): boolean => {
      let node: HostInode | undefined = this.root
      for (const name of path.split('/').slice(1)) node = node?.kind === 'directory' ? node.entries.get(name) : undefined
      return node !== undefined
    }
    return change.op === 'move' ? !isThere(change.from) : isThere(change.path) !== (change.op === 'remove')
  }

  /** Scans a directory recursively. `counted` holds the inode numbers of hard-linked files whose size was already counted. */
  async #scan(directory: HostDirectory, listed: Listed | undefined, missing: string[], counted: Set<number>): Promise<void> {
    const home = directory.path
    if (isRecent(fs.lstatSync(home))) this.unsynced.add(directory)
    for (const name of directory.entries.names()) {
      const stats = fs.lstatSync(`${home}/${name}`, { throwIfNoEntry: false })
      const node = directory.entries.found(name, stats)
      if (node === undefined || stats === undefined) continue
      const own = listed?.entries?.get(name)
      if (own?.known?.kind === node.kind) node.inode = own.known.inode
      if (node.kind === 'file' && !counted.has(stats.ino)) this.usedBytes += stats.size
      if (node.kind === 'file' && stats.nlink > 1) counted.add(stats.ino)
      if (node.kind === 'file' && isRecent(stats)) this.unsynced.add(node)
      if (++this.#files % filesPerTurnMax === 0) await setImmediate()
      if (node.kind === 'directory') await this.#scan(node, own, missing, counted)
    }
    for (const name of listed?.entries?.keys() ?? []) if (!directory.entries.seen.has(name)) missing.push(`${directory.inner}/${name}`)
  }

  /** Yields the changes that would recreate this tree. */
  *changes(node: HostInode = this.root, path = '', names = new Map<SharedInode, string>()): Generator<Change> {
    const from = names.get(node.inode)
    yield from === undefined ? { op: 'make', path, kind: node.kind, ...node.inode.attributes } : { op: 'link', path, from }
    if (node.kind === 'file') names.set(node.inode, path)
    if (node.kind === 'directory') for (const [name, child] of node.entries.seen) yield* this.changes(child, `${path}/${name}`, names)
  }

  protected record(change: Change, act: () => void): void {
    const index = this.#index
    if (index === undefined) return act()
    const isNew = change.op === 'make' || change.op === 'link'
    if (isNew && this.#files >= filesMax) throw new FileFault('ENOSPC', `a volume holds ${filesMax} files`)
    try {
      index.reserve(change, () => this.changes())
    } catch (error) {
      if (change.op !== 'remove' || !isFull(error)) throw error
      // A removal must succeed even if the index cannot be written, because removing files is how a full disk is freed.
      index.isBehind = true
      return act()
    }
    index.add(change, act)
    if (isNew) this.#files++
  }

  protected keep({ kind, mode, path }: HostInode): void {
    if (kind === 'link') return
    const real = (mode & 0o777) | (kind === 'file' ? 0o600 : 0o700)
    try {
      opened(path, fs.constants.O_RDONLY, descriptor => fs.fchmodSync(descriptor, real))
    } catch (error) {
      // Ignore the error if the file belongs to another user or its filesystem has no modes. Containers see the mode from the index.
      if (!['EPERM', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }

  protected removed(): void {
    this.#files--
  }

  protected override async flush(): Promise<void> {
    await super.flush()
    if (this.#index?.isBehind === true) this.#index.replace(this.changes())
    await this.#index?.sync()
  }
}

/** A recently changed file may hold unsynced writes from before the thread restarted, so the next `sync` must include it. */
const isRecent = ({ ctimeMs }: fs.Stats): boolean => ctimeMs > Date.now() - writebackMs

function replay(top: Listed, change: Change): void {
  const { path } = change
  const entriesAbove = (at: string): Map<string, Listed> => entriesOf(listedAt(top, posix.dirname(at)))
  switch (change.op) {
    case 'remove':
      return void entriesAbove(path).delete(posix.basename(path))
    case 'move':
      entriesAbove(path).set(posix.basename(path), listedAt(top, change.from))
      return void entriesAbove(change.from).delete(posix.basename(change.from))
    case 'link':
      return void entriesAbove(path).set(posix.basename(path), { ...listedAt(top, change.from) })
    default: {
      const { op, path: _, kind, ...attributes } = change
      const listed = listedAt(top, path)
      if (op === 'make') delete listed.entries
      if (op === 'set' && listed.known?.kind === kind) listed.known.inode.attributes = attributes
      else listed.known = { kind, inode: newInode(attributes) }
    }
  }
}

function entriesOf(listed: Listed): Map<string, Listed> {
  listed.entries ??= new Map()
  return listed.entries
}

/** Returns the index entry for a path, and creates it if it is missing. */
function listedAt(top: Listed, path: string): Listed {
  let listed = top
  for (const name of path.split('/').filter(part => part !== '')) {
    const entries = entriesOf(listed)
    listed = entries.get(name) ?? {}
    entries.set(name, listed)
  }
  return listed
}
