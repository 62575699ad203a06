// Implements open(2). It returns a stream for a file, a named pipe, a device or a process's file descriptor.
//
// An open file stays valid when it is renamed, and an in-memory file also when it is removed. Writes are unbuffered, so
// each one reaches the filesystem or fails before it returns.

import { randomBytes } from 'node:crypto'
import { type FileNode, FileTree, HostTree, type Inode } from '../../../filesystem/index.js'
import { fromBuffer, toBuffer } from './byte-strings.js'
import { systemError } from './errors.js'
import type { Process } from './process.js'
import { Device, nullStream, Pipe, Stream, streamChunkBytes } from './streams.js'

/** `write` truncates the file. `update` keeps its content, and reads and writes from the start. */
export type OpenMode = 'read' | 'write' | 'append' | 'update'

const removedBytesMax = 32 << 20
const ignore = (): void => undefined
const randomDevice = (): Stream => new Device({ read: () => fromBuffer(randomBytes(4096)), write: ignore })
const devices: Readonly<Record<string, () => Stream>> = {
  '/dev/null': nullStream,
  '/dev/zero': () => new Device({ read: () => '\0'.repeat(streamChunkBytes), write: ignore }),
  '/dev/full': () =>
    new Device({ read: () => '\0'.repeat(streamChunkBytes), write: () => Promise.reject(systemError('ENOSPC')) }),
  '/dev/random': randomDevice,
  '/dev/urandom': randomDevice
}
const standardPaths = ['/dev/stdin', '/dev/stdout', '/dev/stderr']
const namedPipes = new WeakMap<Inode, Pipe>()

/** The caller must release the returned stream. */
export async function openFile(process: Process, name: string, mode: OpenMode): Promise<Stream> {
  const path = process.path(name)
  const special = specialFile(process, path) ?? specialFile(process, await process.fs.realpath(path).catch(() => path))
  if (special !== undefined) return special.retain()
  const { fs } = process
  const existing = fs.nodeAt(path)
  if (mode === 'read') await fs.readAt(path, 0, 0)
  else if (mode === 'write' && (existing?.kind !== 'file' || existing.special === undefined))
    await fs.writeFile(path, '')
  else await fs.appendFile(path, '')
  const location = fs.locate(path)
  if (location?.node.kind !== 'file') throw systemError('EISDIR')
  if (location.node.special === 'socket') throw systemError('ENXIO')
  if (location.node.special === 'pipe') return openPipe(process, location.node, mode)
  return new FileStream(location.node, location.mount.tree, mode).retain()
}

/** Returns whether the path refers to a file descriptor, such as /dev/fd/1. Such paths exist in no filesystem. */
export const isDescriptorPath = (path: string): boolean => descriptorOf(path) !== undefined

function descriptorOf(path: string): { readonly pid: number | undefined; readonly fd: number } | undefined {
  if (standardPaths.includes(path)) return { pid: undefined, fd: standardPaths.indexOf(path) }
  const [, pid, fd] = /^\/(?:dev|proc\/self|proc\/(\d+))\/fd\/(\d+)$/.exec(path) ?? []
  return fd === undefined ? undefined : { pid: pid === undefined ? undefined : Number(pid), fd: Number(fd) }
}

function specialFile(process: Process, path: string): Stream | undefined {
  if (path === '/dev/tty') {
    if (process.session.terminal === undefined) throw systemError('ENXIO')
    return process.session.terminal
  }
  const descriptor = descriptorOf(path)
  if (descriptor === undefined) return devices[path]?.()
  const owner = descriptor.pid === undefined ? process : process.table.get(descriptor.pid)
  const stream = owner?.files.get(descriptor.fd)
  if (stream === undefined) throw systemError('ENOENT')
  return stream
}

async function openPipe(process: Process, node: Inode, mode: OpenMode): Promise<Stream> {
  const pipe = namedPipes.getOrInsertComputed(node, () => new Pipe())
  if (mode === 'update') {
    const [reader, writer] = [pipe.reader().retain(), pipe.writer().retain()]
    const close = (): void => {
      reader.release()
      writer.release()
    }
    return new Device({
      read: signal => reader.read(signal),
      write: (bytes, signal) => writer.write(bytes, signal),
      close
    }).retain()
  }
  const stream = (mode === 'read' ? pipe.reader() : pipe.writer()).retain()
  await pipe.waitForPeer(mode === 'read' ? 'writer' : 'reader', process.signal)
  if (process.signal.aborted) stream.release()
  process.throwIfKilled()
  return stream
}

export class FileStream extends Stream {
  position = 0
  readonly node: FileNode
  /** Called when the file is closed. */
  onClose: (() => void) | undefined
  readonly #tree: FileTree
  #unlinkedTree: FileTree | undefined
  readonly #mode: OpenMode

  constructor(node: FileNode, tree: FileTree, mode: OpenMode) {
    super()
    this.node = node
    this.#tree = tree
    this.#mode = mode
  }

  get size(): number {
    return this.node.deviceBytes ?? this.node.size
  }

  override async write(text: string): Promise<void> {
    if (this.#mode === 'read') throw systemError('EBADF')
    // The filesystem already counts an unlinked file's space as free, so further writes to it are accounted separately.
    if (this.node.links === 0 && !(this.#tree instanceof HostTree))
      this.#unlinkedTree ??= new FileTree(removedBytesMax, this.#tree.nowMs)
    const isAppended = this.#mode === 'append' || (this.#mode === 'write' && this.node.deviceBytes === undefined)
    const tree = this.#unlinkedTree ?? this.#tree
    tree.writeAt(this.node, isAppended ? this.size : this.position, toBuffer(text), 'write')
    this.position += text.length
  }

  sync(): Promise<void> {
    return this.#tree.sync()
  }

  protected override async next(): Promise<string | undefined> {
    if (this.#mode === 'write' || this.#mode === 'append') throw systemError('EBADF')
    const bytes = fromBuffer(this.#tree.readAt(this.node, this.position, streamChunkBytes))
    this.position += bytes.length
    return bytes === '' ? undefined : bytes
  }

  protected override close(): void {
    this.onClose?.()
  }
}
