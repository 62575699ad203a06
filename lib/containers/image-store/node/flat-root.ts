// Applies the layers of an image to one folder, in order (OCI image specification, layer.md).
//
// Nothing outside the folder is read or written. Paths are resolved in an in-memory model of the tree, with the folder
// as `/`, so the kernel never gets a path that contains a symlink. Files are always created, and never reopened.
//
// Devices are skipped, as containerd does in a user namespace. Extended attributes are lost, because Node cannot write
// them.

import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import { promisify } from 'node:util'
import type { ImageLimits } from '../index.js'
import { quoted, type TarEntry } from './tar.js'

type Attributes = Pick<TarEntry, 'mode' | 'uid' | 'gid' | 'mtimeSeconds'>

interface Node {
  /** The last layer that wrote this node or one of its descendants. */
  layer: number
  readonly target?: string | undefined
  readonly children?: Map<string, Node>
}

interface Directory extends Node {
  /** The path from the root, or '' for the root itself. */
  readonly path: string
  readonly children: Map<string, Node>
  attributes: Attributes
}

/** The number of UIDs and GIDs that are available, starting at 0. */
export interface Ids {
  readonly uids: number
  readonly gids: number
}

const linksMax = 40
/** This limit leaves space within PATH_MAX for the folder's own path. */
const pathBytesMax = 3072
/** FIFOs are limited because creating each one spawns a process. */
const fifosMax = 256
const whiteout = '.wh.'
const opaque = '.wh..wh..opq'
const implied: Attributes = { mode: 0o755, uid: 0, gid: 0, mtimeSeconds: 0 }
const isDirectory = (node: Node | undefined): node is Directory => node?.children !== undefined

export class FlatRoot {
  readonly #root: Directory = { path: '', layer: 0, children: new Map(), attributes: implied }
  readonly #folder: string
  readonly #prefix: string
  readonly #ids: Ids
  readonly #limits: ImageLimits
  readonly #notes = new Map<string, string>()
  #layer = 0
  #files = 0
  #fifos = 0

  /** Creates the folder, which must not exist yet. */
  constructor(folder: string, ids: Ids, limits: ImageLimits) {
    fs.mkdirSync(folder, 0o700)
    this.#folder = folder
    this.#prefix = Buffer.from(folder).toString('latin1')
    this.#ids = ids
    this.#limits = limits
  }

  async apply(entries: AsyncIterable<TarEntry>): Promise<void> {
    this.#layer++
    for await (const entry of entries) {
      this.#count()
      try {
        await this.#add(entry)
      } catch (error) {
        const { code, syscall } = error as NodeJS.ErrnoException
        if (syscall === undefined || code === 'ENOSPC') throw error
        throw new Error(`${syscall} ${quoted(entry.name)}: ${code}`) // Rethrow without revealing the host path.
      }
    }
  }

  /**
   * Sets the permissions and times of directories. This comes last so that read-only directories can be filled. Returns
   * warnings about attributes that were lost.
   */
  finish(): readonly string[] {
    const directories = [this.#root]
    for (const { children } of directories) for (const child of children.values()) if (isDirectory(child)) directories.push(child)
    for (const { path, attributes } of directories.reverse()) this.#describe(path, attributes)
    return [...this.#notes].map(([note, first]) => `${note}; the first is ${quoted(first)}`)
  }

  async #add(entry: TarEntry): Promise<void> {
    const parts = partsOf(entry.name, entry)
    const name = parts.pop()
    if (name === undefined || entry.type === 'device') return
    const parent = this.#resolve(parts, entry, true)
    if (name.startsWith(whiteout)) {
      const hidden = name.slice(whiteout.length)
      if (['', '.', '..'].includes(hidden)) throw new Error(`invalid whiteout name: ${quoted(entry.name)}`)
      return this.#hide(parent, name === opaque ? [...parent.children.keys()] : [hidden])
    }
    const [path, old] = [pathOf(parent, name), parent.children.get(name)]
    const { mode, uid, gid, mtimeSeconds } = entry
    if (entry.type === 'directory' && isDirectory(old)) {
      Object.assign(old, { layer: this.#layer, attributes: { mode, uid, gid, mtimeSeconds } })
      return
    }
    const source = entry.type === 'link' ? this.#sourceOf(entry) : undefined
    if (source?.path === path) return
    if (old !== undefined) await this.#remove(parent, name)
    if (entry.type === 'directory') return void this.#makeDirectory(parent, name, { mode, uid, gid, mtimeSeconds })
    parent.children.set(name, { layer: this.#layer, target: entry.type === 'symlink' ? entry.target : source?.target })
    if (source !== undefined) return fs.linkSync(this.#onDisk(source.path), this.#onDisk(path))
    if (entry.type === 'symlink') fs.symlinkSync(Buffer.from(entry.target, 'latin1'), this.#onDisk(path))
    else if (entry.type === 'fifo') await this.#makeFifo(path)
    else await writeEntry(entry, this.#onDisk(path))
    this.#describe(path, entry, entry.type === 'symlink')
    if (entry.hasCapabilities) this.#note('files have lost their capabilities (setcap)', path)
  }

  /** Resolves path components to a directory. Absolute symlinks are allowed, but a symlink that leads above the root is rejected. */
  #resolve(parts: readonly string[], entry: TarEntry, mayMake: boolean): Directory {
    const [way, left] = [[this.#root], parts.toReversed()]
    for (let links = 0, part = left.pop(); part !== undefined; part = left.pop()) {
      if (part === '..') way.pop()
      const here = way.at(-1)
      if (here === undefined) throw new Error(`${quoted(entry.name)} goes through a link that leads out of the image`)
      if (part === '' || part === '.' || part === '..') continue
      const node = here.children.get(part)
      if (isDirectory(node)) way.push(node)
      else if (node?.target !== undefined) {
        if (++links > linksMax) throw new Error(`${quoted(entry.name)}: too many links`)
        if (node.target.startsWith('/')) way.length = 1
        left.push(...node.target.split('/').reverse())
      } else if (!mayMake || node?.layer === this.#layer) throw new Error(`${quoted(entry.name)}: ${quoted(part)} is not a directory`)
      else {
        if (node !== undefined) fs.unlinkSync(this.#onDisk(pathOf(here, part)))
        this.#count()
        way.push(this.#makeDirectory(here, part, implied))
      }
    }
    if (mayMake) for (const directory of way) directory.layer = this.#layer
    return way.at(-1) ?? this.#root
  }

  #sourceOf(link: TarEntry): { readonly path: string; readonly target: string | undefined } {
    const parts = partsOf(link.target, link)
    const name = parts.pop() ?? ''
    const parent = this.#resolve(parts, link, false)
    const node = parent.children.get(name)
    if (node === undefined || isDirectory(node))
      throw new Error(`${quoted(link.name)} links to ${quoted(link.target)}, which is not a file`)
    return { path: pathOf(parent, name), target: node.target }
  }

  /** A whiteout removes only the files of lower layers, regardless of its position within its own layer. */
  async #hide(parent: Directory, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const node = parent.children.get(name)
      if (node !== undefined && node.layer < this.#layer) await this.#remove(parent, name)
      else if (isDirectory(node)) await this.#hide(node, [...node.children.keys()])
    }
  }

  async #remove(parent: Directory, name: string): Promise<void> {
    const place = this.#onDisk(pathOf(parent, name))
    if (isDirectory(parent.children.get(name))) await fs.promises.rm(place, { recursive: true })
    else fs.unlinkSync(place)
    parent.children.delete(name)
  }

  #makeDirectory(parent: Directory, name: string, attributes: Attributes): Directory {
    const directory = { path: pathOf(parent, name), layer: this.#layer, children: new Map(), attributes }
    fs.mkdirSync(this.#onDisk(directory.path), 0o700)
    parent.children.set(name, directory)
    return directory
  }

  /** Creates the FIFO next to the folder and then moves it, because a command-line argument cannot hold arbitrary bytes. */
  async #makeFifo(path: string): Promise<void> {
    if (++this.#fifos > fifosMax) throw new Error(`it has more than ${fifosMax} named pipes`)
    await promisify(execFile)('mkfifo', [`${this.#folder}.fifo`])
    fs.renameSync(`${this.#folder}.fifo`, this.#onDisk(path))
  }

  /**
   * Sets a file's owner, mode and time. An owner that is not mapped in the namespace becomes root, and the file loses
   * its setuid or setgid bit.
   */
  #describe(path: string, { mode, uid, gid, mtimeSeconds }: Attributes, isSymlink = false): void {
    const place = this.#onDisk(path)
    const [hasUser, hasGroup] = [uid < this.#ids.uids, gid < this.#ids.gids]
    if (this.#ids.uids > 1) fs.lchownSync(place, hasUser ? uid : 0, hasGroup ? gid : 0)
    if (this.#ids.uids > 1 && !(hasUser && hasGroup))
      this.#note('files belong to root, since their ids are beyond /etc/subuid’s range', path)
    // This must follow chown, which clears the setuid and setgid bits.
    if (!isSymlink) fs.chmodSync(place, mode & ~(hasUser ? 0 : 0o4000) & ~(hasGroup ? 0 : 0o2000))
    const time = mtimeSeconds > 0 && mtimeSeconds < 2 ** 33 ? mtimeSeconds : 0
    fs.lutimesSync(place, time, time)
  }

  #note(note: string, path: string): void {
    if (!this.#notes.has(note)) this.#notes.set(note, path)
  }

  #count(): void {
    if (++this.#files > this.#limits.filesMax)
      throw new Error(`it unpacks to more than ${this.#limits.filesMax} files, the limit for an image`)
  }

  #onDisk(path: string): Buffer {
    return Buffer.from(`${this.#prefix}${path}`, 'latin1')
  }
}

/** Splits a tar entry's name, which may start with a slash, into normalized components. */
function partsOf(name: string, entry: TarEntry): string[] {
  const parts: string[] = []
  for (const part of name.split('/')) {
    if (part === '..' && parts.pop() === undefined) throw new Error(`${quoted(entry.name)} leads out of the image`)
    if (part !== '' && part !== '.' && part !== '..') parts.push(part)
  }
  return parts
}

function pathOf(parent: Directory, name: string): string {
  const path = `${parent.path}/${name}`
  if (path.length > pathBytesMax || name.includes('\0')) throw new Error(`${quoted(path)} is too long or is not a valid file name`)
  return path
}

/** Writes the content of a tar entry to a new file. */
export async function writeEntry(entry: TarEntry, file: fs.PathLike, seen?: (bytes: Buffer) => void): Promise<void> {
  const descriptor = fs.openSync(file, 'wx', 0o600)
  try {
    for (let left = entry.size; left > 0; ) {
      const bytes = await entry.read()
      for (let at = 0; at < bytes.length; ) at += fs.writeSync(descriptor, bytes, at)
      seen?.(bytes)
      left -= bytes.length
    }
  } finally {
    fs.closeSync(descriptor)
  }
}
