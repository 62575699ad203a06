// Refers to a file, directory or symlink by a file descriptor, so that the reference stays valid if the name is moved
// or replaced.
//
// Node has no openat(2), but `/proc/self/fd/N/name` has the same effect, because the kernel looks up one name in the
// open directory. This guarantees that the kernel never follows a container's symlink, even if the container swaps
// names concurrently.

import * as fs from 'node:fs'

/**
 * This flag refers to a file without opening it for I/O. It does not block on a FIFO, and can refer to a symlink
 * itself.
 */
const O_PATH = 0o10000000
const linksMax = 40 // This matches MAXSYMLINKS in Linux.
export const depthMax = 1024 // Depth is limited because each directory level uses a file descriptor.
const escapeMessage = 'a link leads out of the volume'

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ''

export class PathHandle {
  readonly stats: fs.Stats
  /** A path that refers to this exact file until the handle is closed. Do not use it if the file is a symlink. */
  readonly path: string
  readonly #descriptor: number

  private constructor(entryPath: fs.PathLike, flags: number) {
    this.#descriptor = fs.openSync(entryPath, O_PATH | flags)
    this.stats = fs.fstatSync(this.#descriptor)
    this.path = `/proc/self/fd/${this.#descriptor}`
  }

  /** Opens a path and follows symlinks. No container may be able to change any component of `path`. */
  static openTrusted(path: string): PathHandle {
    return new PathHandle(path, 0)
  }

  /** Opens a path without following a symlink in its last component. Returns undefined if it does not exist. */
  static openNoFollow(path: fs.PathLike): PathHandle | undefined {
    try {
      return new PathHandle(path, fs.constants.O_NOFOLLOW)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      throw error
    }
  }

  /**
   * Returns the path of an entry in this directory. Use it only with calls that do not follow a final symlink. Names
   * need not be UTF-8.
   */
  pathOf(name: string | Buffer): Buffer {
    return Buffer.concat([Buffer.from(`${this.path}/`), Buffer.from(name)])
  }

  close(): void {
    fs.closeSync(this.#descriptor)
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

export interface ResolvedPath {
  readonly handle: PathHandle // The caller must close this handle.
  readonly names: readonly string[] // The path components below the top directory, with symlinks resolved.
}

export interface ResolveOptions {
  /** If true, the top directory acts as `/` for absolute symlinks and `..`. Otherwise leaving it is an error. */
  readonly isRoot?: boolean
  /** The path components of a directory that must contain the result and everything that is created. */
  readonly within?: readonly string[]
  /** Creates a missing path component. Without this option, a missing component makes the result undefined. */
  readonly create?: (entryPath: Buffer, isLast: boolean) => void
}

/**
 * Follows `path` from the trusted directory `top`, link by link, as openat2(2) does with RESOLVE_IN_ROOT or
 * RESOLVE_BENEATH.
 */
export function resolveBeneath(
  top: string,
  path: string,
  { isRoot = false, within = [], create }: ResolveOptions = {}
): ResolvedPath | undefined {
  const handles = [PathHandle.openTrusted(top)]
  const names: string[] = []
  const remaining = splitPath(path)
  const backTo = (depth: number): void => {
    for (const handle of handles.splice(depth + 1)) handle.close()
    names.length = depth
  }
  const checkWithin = (): void => {
    if (within.some((name, index) => names[index] !== name)) throw new Error(escapeMessage)
  }
  try {
    for (let links = 0, name = remaining.shift(); name !== undefined; name = remaining.shift()) {
      const parent = handles.at(-1) as PathHandle
      if (!parent.stats.isDirectory()) throw new Error('not a directory')
      if (name === '..') {
        if (names.length === 0 && !isRoot) throw new Error(escapeMessage)
        backTo(Math.max(0, names.length - 1))
        continue
      }
      if (names.length >= depthMax) throw new Error('file name too long')
      const entryPath = parent.pathOf(name)
      let child = PathHandle.openNoFollow(entryPath)
      if (child === undefined && create !== undefined) {
        checkWithin()
        ignoreErrors(['EEXIST'], () => create(entryPath, remaining.length === 0))
        child = PathHandle.openNoFollow(entryPath)
      }
      if (child === undefined) return undefined
      handles.push(child)
      names.push(name)
      if (!child.stats.isSymbolicLink()) continue
      if (++links > linksMax) throw new Error('too many levels of symbolic links')
      const target = fs.readlinkSync(entryPath)
      if (target.startsWith('/') && !isRoot) throw new Error(escapeMessage)
      backTo(target.startsWith('/') ? 0 : names.length - 1)
      remaining.unshift(...splitPath(target))
    }
    checkWithin()
    return { handle: handles.pop() as PathHandle, names }
  } finally {
    for (const handle of handles) handle.close()
  }
}

const splitPath = (path: string): string[] => path.split('/').filter(part => part !== '' && part !== '.')

/** Runs an action. Returns false if it fails with one of the given error codes, and rethrows other errors. */
export function ignoreErrors(codes: readonly string[], action: () => void): boolean {
  try {
    action()
    return true
  } catch (error) {
    if (codes.includes(codeOf(error))) return false
    throw error
  }
}
