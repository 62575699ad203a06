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
import { openFile } from '../../../runtime/platform/index.js'
import type { ImageLimits } from '../index.js'
import { quoteName, type TarEntry } from './tar.js'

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
export interface IdCounts {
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
const defaultAttributes: Attributes = { mode: 0o755, uid: 0, gid: 0, mtimeSeconds: 0 }
const isDirectory = (node: Node | undefined): node is Directory => node?.children !== undefined

export class RootfsBuilder {
  readonly #root: Directory = { path: '', layer: 0, children: new Map(), attributes: defaultAttributes }
  readonly #folder: string
  readonly #prefix: string
  readonly #ids: IdCounts
  readonly #limits: ImageLimits
  readonly #warnings = new Map<string, string>()
  #layer = 0
  #files = 0
  #fifos = 0

  /** Creates the folder, which must not exist yet. */
  constructor(folder: string, ids: IdCounts, limits: ImageLimits) {
    fs.mkdirSync(folder, 0o700)
    this.#folder = folder
    this.#prefix = Buffer.from(folder).toString('latin1')
    this.#ids = ids
    this.#limits = limits
  }

  async apply(entries: AsyncIterable<TarEntry>): Promise<void> {
    this.#layer++
    for await (const entry of entries) {
      this.#countFile()
      try {
        await this.#add(entry)
      } catch (error) {
        const { code, syscall } = error as NodeJS.ErrnoException
        if (syscall === undefined || code === 'ENOSPC') throw error
        throw new Error(`${syscall} ${quoteName(entry.name)}: ${code}`) // Rethrow without revealing the host path.
      }
    }
  }

  /**
   * Sets the permissions and times of directories. This comes last so that read-only directories can be filled. Returns
   * warnings about attributes that were lost.
   */
  finish(): readonly string[] {
    const directories = [this.#root]
    for (const { children } of directories)
      for (const child of children.values()) if (isDirectory(child)) directories.push(child)
    for (const { path, attributes } of directories.reverse()) this.#applyAttributes(path, attributes)
    return [...this.#warnings].map(([note, first]) => `${note}; the first is ${quoteName(first)}`)
  }

  async #add(entry: TarEntry): Promise<void> {
    const parts = splitEntryPath(entry.name, entry)
    const name = parts.pop()
    if (name === undefined || entry.type === 'device') return
    const parent = this.#resolve(parts, entry, true)
    if (name.startsWith(whiteout)) {
      const hidden = name.slice(whiteout.length)
      if (['', '.', '..'].includes(hidden)) throw new Error(`invalid whiteout name: ${quoteName(entry.name)}`)
      return this.#applyWhiteout(parent, name === opaque ? [...parent.children.keys()] : [hidden])
    }
    const [path, old] = [pathOf(parent, name), parent.children.get(name)]
    const { mode, uid, gid, mtimeSeconds } = entry
    if (entry.type === 'directory' && isDirectory(old)) {
      Object.assign(old, { layer: this.#layer, attributes: { mode, uid, gid, mtimeSeconds } })
      return
    }
    const source = entry.type === 'link' ? this.#hardLinkSource(entry) : undefined
    if (source?.path === path) return
    if (old !== undefined) await this.#remove(parent, name)
    if (entry.type === 'directory') return void this.#makeDirectory(parent, name, { mode, uid, gid, mtimeSeconds })
    parent.children.set(name, { layer: this.#layer, target: entry.type === 'symlink' ? entry.target : source?.target })
    if (source !== undefined) return fs.linkSync(this.#hostPath(source.path), this.#hostPath(path))
    if (entry.type === 'symlink') fs.symlinkSync(Buffer.from(entry.target, 'latin1'), this.#hostPath(path))
    else if (entry.type === 'fifo') await this.#makeFifo(path)
    else await writeEntry(entry, this.#hostPath(path))
    this.#applyAttributes(path, entry, entry.type === 'symlink')
    if (entry.hasCapabilities) this.#warn('files have lost their capabilities (setcap)', path)
  }

  /**
   * Resolves path components to a directory. Absolute symlinks are allowed, but a symlink that leads above the root is
   * rejected.
   */
  #resolve(parts: readonly string[], entry: TarEntry, canCreate: boolean): Directory {
    const [stack, remaining] = [[this.#root], parts.toReversed()]
    for (let links = 0, part = remaining.pop(); part !== undefined; part = remaining.pop()) {
      if (part === '..') stack.pop()
      const current = stack.at(-1)
      if (current === undefined)
        throw new Error(`${quoteName(entry.name)} goes through a link that leads out of the image`)
      if (part === '' || part === '.' || part === '..') continue
      const node = current.children.get(part)
      if (isDirectory(node)) stack.push(node)
      else if (node?.target !== undefined) {
        if (++links > linksMax) throw new Error(`${quoteName(entry.name)}: too many links`)
        if (node.target.startsWith('/')) stack.length = 1
        remaining.push(...node.target.split('/').reverse())
      } else if (!canCreate || node?.layer === this.#layer)
        throw new Error(`${quoteName(entry.name)}: ${quoteName(part)} is not a directory`)
      else {
        if (node !== undefined) fs.unlinkSync(this.#hostPath(pathOf(current, part)))
        this.#countFile()
        stack.push(this.#makeDirectory(current, part, defaultAttributes))
      }
    }
    if (canCreate) for (const directory of stack) directory.layer = this.#layer
    return stack.at(-1) ?? this.#root
  }

  #hardLinkSource(link: TarEntry): { readonly path: string; readonly target: string | undefined } {
    const parts = splitEntryPath(link.target, link)
    const name = parts.pop() ?? ''
    const parent = this.#resolve(parts, link, false)
    const node = parent.children.get(name)
    if (node === undefined || isDirectory(node))
      throw new Error(`${quoteName(link.name)} links to ${quoteName(link.target)}, which is not a file`)
    return { path: pathOf(parent, name), target: node.target }
  }

  /** A whiteout removes only the files of lower layers, regardless of its position within its own layer. */
  async #applyWhiteout(parent: Directory, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const node = parent.children.get(name)
      if (node !== undefined && node.layer < this.#layer) await this.#remove(parent, name)
      else if (isDirectory(node)) await this.#applyWhiteout(node, [...node.children.keys()])
    }
  }

  async #remove(parent: Directory, name: string): Promise<void> {
    const hostPath = this.#hostPath(pathOf(parent, name))
    if (isDirectory(parent.children.get(name))) await fs.promises.rm(hostPath, { recursive: true })
    else fs.unlinkSync(hostPath)
    parent.children.delete(name)
  }

  #makeDirectory(parent: Directory, name: string, attributes: Attributes): Directory {
    const directory = { path: pathOf(parent, name), layer: this.#layer, children: new Map(), attributes }
    fs.mkdirSync(this.#hostPath(directory.path), 0o700)
    parent.children.set(name, directory)
    return directory
  }

  /**
   * Creates the FIFO next to the folder and then moves it, because a command-line argument cannot hold arbitrary bytes.
   */
  async #makeFifo(path: string): Promise<void> {
    if (++this.#fifos > fifosMax) throw new Error(`it has more than ${fifosMax} named pipes`)
    await promisify(execFile)('mkfifo', [`${this.#folder}.fifo`])
    fs.renameSync(`${this.#folder}.fifo`, this.#hostPath(path))
  }

  /**
   * Sets a file's owner, mode and time. An owner that is not mapped in the namespace becomes root, and the file loses
   * its setuid or setgid bit.
   */
  #applyAttributes(path: string, { mode, uid, gid, mtimeSeconds }: Attributes, isSymlink = false): void {
    const hostPath = this.#hostPath(path)
    const [hasUser, hasGroup] = [uid < this.#ids.uids, gid < this.#ids.gids]
    if (this.#ids.uids > 1) fs.lchownSync(hostPath, hasUser ? uid : 0, hasGroup ? gid : 0)
    if (this.#ids.uids > 1 && !(hasUser && hasGroup))
      this.#warn('files belong to root, since their ids are beyond /etc/subuid’s range', path)
    // This must follow chown, which clears the setuid and setgid bits.
    if (!isSymlink) fs.chmodSync(hostPath, mode & ~(hasUser ? 0 : 0o4000) & ~(hasGroup ? 0 : 0o2000))
    const time = mtimeSeconds > 0 && mtimeSeconds < 2 ** 33 ? mtimeSeconds : 0
    fs.lutimesSync(hostPath, time, time)
  }

  #warn(note: string, path: string): void {
    this.#warnings.getOrInsert(note, path)
  }

  #countFile(): void {
    if (++this.#files > this.#limits.filesMax)
      throw new Error(`it unpacks to more than ${this.#limits.filesMax} files, the limit for an image`)
  }

  #hostPath(path: string): Buffer {
    return Buffer.from(`${this.#prefix}${path}`, 'latin1')
  }
}

/** Splits a tar entry's name, which may start with a slash, into normalized components. */
function splitEntryPath(name: string, entry: TarEntry): string[] {
  const parts: string[] = []
  for (const part of name.split('/')) {
    if (part === '..' && parts.pop() === undefined) throw new Error(`${quoteName(entry.name)} leads out of the image`)
    if (part !== '' && part !== '.' && part !== '..') parts.push(part)
  }
  return parts
}

function pathOf(parent: Directory, name: string): string {
  const path = `${parent.path}/${name}`
  if (path.length > pathBytesMax || name.includes('\0'))
    throw new Error(`${quoteName(path)} is too long or is not a valid file name`)
  return path
}

/** Writes the content of a tar entry to a new file. */
export async function writeEntry(
  entry: TarEntry,
  file: fs.PathLike,
  onChunk?: (bytes: Uint8Array) => void
): Promise<void> {
  using opened = openFile(file, 'wx', 0o600)
  for await (const bytes of entry.content) {
    fs.writeFileSync(opened.fd, bytes)
    onChunk?.(bytes)
  }
}
