// An in-memory filesystem with a size limit. As in a kernel, it consists of inodes with owners, modes and link counts,
// and of directories that give them names.
//
// Paths, users and mounts are handled by `FileView`.

/** The error of a failed system call. Shell commands check its `code`. */
export class FileError extends Error {
  readonly code: string

  constructor(code: string, operation: string) {
    super(`${code}: ${errnoMessages[code] ?? 'failed'}, ${operation}`)
    this.code = code
  }
}

export const errnoMessages: Readonly<Record<string, string>> = {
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

export interface FileOwner {
  readonly uid: number
  readonly gid: number
}

export interface FileAccess extends FileOwner {
  readonly mode: number
}

/** The fields that all inodes have. Only the tree that owns an inode may change it. */
interface BaseInode {
  readonly id: number
  mode: number // Permission bits, with setuid, setgid and sticky.
  uid: number
  gid: number
  mtimeMs: number
  links: number // The number of directory entries that refer to this inode.
}

export type SpecialFileType = 'block device' | 'character device' | 'pipe' | 'socket'

export interface FileNode extends BaseInode {
  readonly kind: 'file'
  bytes: Uint8Array // The allocated buffer. Only the first `size` bytes are in use.
  size: number
  isSink?: true // If set, writes are discarded, as with /dev/null.
  /** Generates the content of a file that stores none. */
  source?: () => Uint8Array
  special?: SpecialFileType | undefined // This is absent for a regular file.
  /** The size of a block device. The unwritten rest reads as zeros and takes no space. */
  deviceBytes?: number | undefined
  /** The backing file of a loop device, and the path under which it was attached. */
  readonly behind?: { readonly file: FileNode; readonly tree: FileTree; readonly path: string }
}

export interface DirectoryNode extends BaseInode {
  readonly kind: 'directory'
  readonly entries: Map<string, Inode>
}

export interface LinkNode extends BaseInode {
  readonly kind: 'link'
  readonly target: string
}

export type Inode = FileNode | DirectoryNode | LinkNode

/** Files are copied in chunks of this size, so that memory use does not depend on the file size. */
export const copyChunkBytes = 1 << 20
export const rootOwner: FileOwner = { uid: 0, gid: 0 }
/** The number of entries is limited because even empty files use memory. */
const entriesMax = 65_536
const emptyBytes = new Uint8Array(0)
let lastInodeId = 0

export class FileTree {
  root: DirectoryNode
  bytesMax: number
  readonly nowMs: () => number
  /** If set, only the entry with this name can be mounted. */
  only: string | undefined
  #bytes = 0
  #baselineBytes = 0
  #entryCount = 0

  constructor(bytesMax: number, nowMs: () => number, mode = 0o755) {
    this.bytesMax = bytesMax
    this.nowMs = nowMs
    this.root = this.newDirectory(rootOwner, mode)
    this.root.links = 1
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The number of bytes by which the tree has grown since `given` was called. */
  get writtenBytes(): number {
    return Math.max(0, this.#bytes - this.#baselineBytes)
  }

  /** Marks the current content as the initial content, which `writtenBytes` does not count. */
  given(): void {
    this.#baselineBytes = this.#bytes
  }

  newFile({ uid, gid }: FileOwner, mode: number): FileNode {
    return {
      kind: 'file',
      id: ++lastInodeId,
      mode,
      uid,
      gid,
      mtimeMs: this.nowMs(),
      links: 0,
      bytes: emptyBytes,
      size: 0
    }
  }

  newDirectory({ uid, gid }: FileOwner, mode: number): DirectoryNode {
    return { kind: 'directory', id: ++lastInodeId, mode, uid, gid, mtimeMs: this.nowMs(), links: 0, entries: new Map() }
  }

  newLink({ uid, gid }: FileOwner, target: string): LinkNode {
    return { kind: 'link', id: ++lastInodeId, mode: 0o777, uid, gid, mtimeMs: this.nowMs(), links: 0, target }
  }

  /**
   * Adds a directory entry, replacing any with the same name. Callers must continue with the returned inode, because a
   * subclass may return a different one.
   */
  enter<N extends Inode>(directory: DirectoryNode, name: string, node: N): N {
    const old = directory.entries.get(name)
    if (old === node) return node
    if (old === undefined && this.#entryCount >= entriesMax) throw new FileError('ENOSPC', `open '${name}'`)
    this.#entryCount++
    node.links++
    directory.entries.set(name, node)
    if (old !== undefined) this.#dropLink(old)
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
    this.#dropLink(old)
    this.setTime(directory)
  }

  /** Replaces a file's content. A block device is overwritten from the start, and keeps the rest of its data. */
  write(file: FileNode, content: Uint8Array, operation: string): void {
    if (file.deviceBytes === undefined) this.truncate(file, 0, operation)
    this.writeAt(file, 0, content, operation)
  }

  append(file: FileNode, content: Uint8Array, operation: string): void {
    if (content.length > 0) this.writeAt(file, file.deviceBytes ?? file.size, content, operation)
  }

  /** Writes at an offset. Any gap between the end of the file and `offset` is filled with zeros. */
  writeAt(file: FileNode, offset: number, content: Uint8Array, operation: string): void {
    if (file.isSink === true || content.length === 0) return
    if (offset + content.length > (file.deviceBytes ?? Number.POSITIVE_INFINITY))
      throw new FileError('ENOSPC', operation)
    const { behind: backingFile } = file
    if (backingFile === undefined) this.put(file, offset, content, operation)
    else backingFile.tree.writeAt(backingFile.file, offset, content, operation)
  }

  /**
   * Reads a range, which is cut short only at the end of the file. The unwritten part of a block device reads as zeros.
   */
  readAt(file: FileNode, offset: number, length: number): Uint8Array {
    const { behind: backingFile, deviceBytes } = file
    const written =
      backingFile === undefined
        ? this.take(file, offset, length)
        : backingFile.tree.readAt(backingFile.file, offset, length)
    if (deviceBytes === undefined) return written
    const bytes = new Uint8Array(Math.max(0, Math.min(length, deviceBytes - offset)))
    bytes.set(written.subarray(0, bytes.length))
    return bytes
  }

  /** Sets a file's size. This has no effect on devices. */
  truncate(file: FileNode, size: number, operation: string): void {
    if (file.isSink !== true && file.deviceBytes === undefined) this.resize(file, size, operation)
  }

  setAccess(node: Inode, access: Partial<FileAccess>): void {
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

  protected put(file: FileNode, offset: number, content: Uint8Array, operation: string): void {
    this.resize(file, Math.max(file.size, offset + content.length), operation)
    file.bytes.set(content, offset)
  }

  protected resize(file: FileNode, size: number, operation: string): void {
    this.#grow(size - file.size, operation)
    if (size < file.size || size > file.bytes.length) {
      const buffer = new Uint8Array(size < file.size ? size : Math.max(size, file.bytes.length * 2))
      buffer.set(file.bytes.subarray(0, Math.min(size, file.size)))
      file.bytes = buffer
    }
    file.size = size
    this.setTime(file)
  }

  #grow(bytes: number, operation: string): void {
    if (bytes > 0 && this.#bytes + bytes > this.bytesMax) throw new FileError('ENOSPC', operation)
    this.#bytes += bytes
  }

  #dropLink(node: Inode): void {
    this.#entryCount--
    if (--node.links > 0) return
    if (node.kind === 'file') this.#bytes -= node.size
    else if (node.kind === 'directory') for (const child of node.entries.values()) this.#dropLink(child)
  }
}

/** Returns the whole content of a file. The caller must not modify it. */
export const contentOf = ({ bytes, size, source, behind: backingFile }: FileNode): Uint8Array =>
  backingFile !== undefined ? contentOf(backingFile.file) : (source?.() ?? bytes.subarray(0, size))

/** Yields a node and then all its descendants, each with its path relative to that node. */
export function* walkTree(node: Inode, path = ''): Generator<readonly [path: string, node: Inode]> {
  yield [path, node]
  if (node.kind === 'directory') for (const [name, child] of node.entries) yield* walkTree(child, `${path}/${name}`)
}
