// An in-memory filesystem with a size limit. As in a kernel, it consists of inodes with owners, modes and link counts,
// and of directories that give them names.
//
// Paths, users and mounts are handled by `FileView`.

/** The error of a failed system call. Shell commands check its `code`. */
export class FileFault extends Error {
  readonly code: string

  constructor(code: string, what: string) {
    super(`${code}: ${faultTexts[code] ?? 'failed'}, ${what}`)
    this.code = code
  }
}

export const faultTexts: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EBUSY: 'device or resource busy',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file exists',
  EFBIG: 'file too large',
  EINVAL: 'invalid argument',
  EIO: 'input/output error',
  EISDIR: 'is a directory',
  ELOOP: 'too many levels of symbolic links',
  ENAMETOOLONG: 'file name too long',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
  EXDEV: 'invalid cross-device link'
}

export interface Owner {
  readonly uid: number
  readonly gid: number
}

export interface Access extends Owner {
  readonly mode: number
}

/** The fields that all inodes have. Only the tree that owns an inode may change it. */
interface Node {
  readonly id: number
  mode: number // Permission bits, with setuid, setgid and sticky.
  uid: number
  gid: number
  mtimeMs: number
  links: number // The number of directory entries that refer to this inode.
}

export type Special = 'block device' | 'character device' | 'pipe' | 'socket'

export interface FileNode extends Node {
  readonly kind: 'file'
  bytes: Uint8Array // The allocated buffer. Only the first `size` bytes are in use.
  size: number
  isSink?: true // If set, writes are discarded, as with /dev/null.
  /** Generates the content of a file that stores none. */
  source?: () => Uint8Array
  special?: Special | undefined // This is absent for a regular file.
  /** The size of a block device. The unwritten rest reads as zeros and takes no space. */
  deviceBytes?: number | undefined
  /** The backing file of a loop device, and the path under which it was attached. */
  readonly behind?: { readonly file: FileNode; readonly tree: FileTree; readonly path: string }
}

export interface DirectoryNode extends Node {
  readonly kind: 'directory'
  readonly entries: Map<string, Inode>
}

export interface LinkNode extends Node {
  readonly kind: 'link'
  readonly target: string
}

export type Inode = FileNode | DirectoryNode | LinkNode

/** Files are copied in chunks of this size, so that memory use does not depend on the file size. */
export const pieceBytes = 1 << 20
export const root: Owner = { uid: 0, gid: 0 }
/** The number of entries is limited because even empty files use memory. */
const namesMax = 65_536
const nothing = new Uint8Array(0)
let idLast = 0

export class FileTree {
  root: DirectoryNode
  bytesMax: number
  readonly nowMs: () => number
  /** If set, only the entry with this name can be mounted. */
  only: string | undefined
  #bytes = 0
  #givenBytes = 0
  #names = 0

  constructor(bytesMax: number, nowMs: () => number, mode = 0o755) {
    this.bytesMax = bytesMax
    this.nowMs = nowMs
    this.root = this.newDirectory(root, mode)
    this.root.links = 1
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The number of bytes by which the tree has grown since `given` was called. */
  get writtenBytes(): number {
    return Math.max(0, this.#bytes - this.#givenBytes)
  }

  /** Marks the current content as the initial content, which `writtenBytes` does not count. */
  given(): void {
    this.#givenBytes = this.#bytes
  }

  newFile({ uid, gid }: Owner, mode: number): FileNode {
    return { kind: 'file', id: ++idLast, mode, uid, gid, mtimeMs: this.nowMs(), links: 0, bytes: nothing, size: 0 }
  }

  newDirectory({ uid, gid }: Owner, mode: number): DirectoryNode {
    return { kind: 'directory', id: ++idLast, mode, uid, gid, mtimeMs: this.nowMs(), links: 0, entries: new Map() }
  }

  newLink({ uid, gid }: Owner, target: string): LinkNode {
    return { kind: 'link', id: ++idLast, mode: 0o777, uid, gid, mtimeMs: this.nowMs(), links: 0, target }
  }

  /**
   * Adds a directory entry, replacing any with the same name. Callers must continue with the returned node, which may
   * differ from the one they passed.
   */
  enter<N extends Inode>(directory: DirectoryNode, name: string, node: N): N {
    const old = directory.entries.get(name)
    if (old === node) return node
    if (old === undefined && this.#names >= namesMax) throw new FileFault('ENOSPC', `open '${name}'`)
    this.#names++
    node.links++
    directory.entries.set(name, node)
    if (old !== undefined) this.#unlinked(old)
    this.setTime(directory)
    return node
  }

  move(from: DirectoryNode, name: string, to: DirectoryNode, newName: string): void {
    this.enter(to, newName, from.entries.get(name) as Inode)
    this.remove(from, name)
  }

  remove(directory: DirectoryNode, name: string): void {
    const old = directory.entries.get(name)
    if (old === undefined) return
    directory.entries.delete(name)
    this.#unlinked(old)
    this.setTime(directory)
  }

  /** Replaces a file's content. A block device is overwritten from the start, and keeps the rest of its data. */
  write(file: FileNode, content: Uint8Array, what: string): void {
    if (file.deviceBytes === undefined) this.truncate(file, 0, what)
    this.writeAt(file, 0, content, what)
  }

  append(file: FileNode, content: Uint8Array, what: string): void {
    if (content.length > 0) this.writeAt(file, file.deviceBytes ?? file.size, content, what)
  }

  /** Writes at an offset. Any gap between the end of the file and `offset` is filled with zeros. */
  writeAt(file: FileNode, offset: number, content: Uint8Array, what: string): void {
    if (file.isSink === true || content.length === 0) return
    if (offset + content.length > (file.deviceBytes ?? Number.POSITIVE_INFINITY)) throw new FileFault('ENOSPC', what)
    const { behind } = file
    if (behind === undefined) this.put(file, offset, content, what)
    else behind.tree.writeAt(behind.file, offset, content, what)
  }

  /** Reads a range, which is cut short only at the end of the file. The unwritten part of a block device reads as zeros. */
  readAt(file: FileNode, offset: number, length: number): Uint8Array {
    const { behind, deviceBytes } = file
    const written = behind === undefined ? this.take(file, offset, length) : behind.tree.readAt(behind.file, offset, length)
    if (deviceBytes === undefined) return written
    const bytes = new Uint8Array(Math.max(0, Math.min(length, deviceBytes - offset)))
    bytes.set(written.subarray(0, bytes.length))
    return bytes
  }

  /** Sets a file's size. This has no effect on devices. */
  truncate(file: FileNode, size: number, what: string): void {
    if (file.isSink !== true && file.deviceBytes === undefined) this.resize(file, size, what)
  }

  setAccess(node: Inode, access: Partial<Access>): void {
    Object.assign(node, access)
  }

  setTime(node: Inode, mtimeMs = this.nowMs()): void {
    node.mtimeMs = mtimeMs
  }

  /** Resolves when all earlier writes are on disk. An in-memory tree resolves immediately. */
  async sync(): Promise<void> {}

  // Content storage, which subclasses override

  protected take(file: FileNode, offset: number, length: number): Uint8Array {
    return contentOf(file).subarray(offset, offset + length)
  }

  protected put(file: FileNode, offset: number, content: Uint8Array, what: string): void {
    this.resize(file, Math.max(file.size, offset + content.length), what)
    file.bytes.set(content, offset)
  }

  protected resize(file: FileNode, size: number, what: string): void {
    this.#grow(size - file.size, what)
    if (size < file.size || size > file.bytes.length) {
      const room = new Uint8Array(size < file.size ? size : Math.max(size, file.bytes.length * 2))
      room.set(file.bytes.subarray(0, Math.min(size, file.size)))
      file.bytes = room
    }
    file.size = size
    this.setTime(file)
  }

  #grow(bytes: number, what: string): void {
    if (bytes > 0 && this.#bytes + bytes > this.bytesMax) throw new FileFault('ENOSPC', what)
    this.#bytes += bytes
  }

  #unlinked(node: Inode): void {
    this.#names--
    if (--node.links > 0) return
    if (node.kind === 'file') this.#bytes -= node.size
    else if (node.kind === 'directory') for (const child of node.entries.values()) this.#unlinked(child)
  }
}

/** Returns the whole content of a file. The caller must not modify it. */
export const contentOf = ({ bytes, size, source, behind }: FileNode): Uint8Array =>
  behind !== undefined ? contentOf(behind.file) : (source?.() ?? bytes.subarray(0, size))

/** Yields a node and then all its descendants, each with its path relative to that node. */
export function* walk(node: Inode, path = ''): Generator<readonly [path: string, node: Inode]> {
  yield [path, node]
  if (node.kind === 'directory') for (const [name, child] of node.entries) yield* walk(child, `${path}/${name}`)
}
