// Refers to a file, directory or symlink by a file descriptor, so that the reference stays valid if the name is moved
// or replaced.
//
// Node has no openat(2), but `/proc/self/fd/N/name` has the same effect, because the kernel looks up one name in the
// open directory. This guarantees that the kernel never follows a container's symlink, even if the container swaps
// names concurrently.

import * as fs from 'node:fs'

/** This flag refers to a file without opening it for I/O. It does not block on a FIFO, and can refer to a symlink itself. */
const O_PATH = 0o10000000
const linksMax = 40 // This matches MAXSYMLINKS in Linux.
export const depthMax = 1024 // Depth is limited because each directory level uses a file descriptor.
const leadsOut = 'a link leads out of the volume'

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ''

export class Handle {
  readonly stats: fs.Stats
  /** A path that refers to this exact file until the handle is closed. Do not use it if the file is a symlink. */
  readonly path: string
  readonly #descriptor: number

  private constructor(at: fs.PathLike, flags: number) {
    this.#descriptor = fs.openSync(at, O_PATH | flags)
    this.stats = fs.fstatSync(this.#descriptor)
    this.path = `/proc/self/fd/${this.#descriptor}`
  }

  /** Opens a path and follows symlinks. No container may be able to change any component of `path`. */
  static trusted(path: string): Handle {
    return new Handle(path, 0)
  }

  /** Opens a path without following a symlink in its last component. Returns undefined if it does not exist. */
  static at(path: fs.PathLike): Handle | undefined {
    try {
      return new Handle(path, fs.constants.O_NOFOLLOW)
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
}

export interface Resolved {
  readonly handle: Handle // The caller must close this handle.
  readonly names: readonly string[] // The path components below the top directory, with symlinks resolved.
}

export interface ResolveOptions {
  /** If true, the top directory acts as `/` for absolute symlinks and `..`. Otherwise leaving it is an error. */
  readonly isRoot?: boolean
  /** The path components of a directory that must contain the result and everything that is created. */
  readonly within?: readonly string[]
  /** Creates a missing path component. Without this option, a missing component makes the result undefined. */
  readonly make?: (at: Buffer, isLast: boolean) => void
}

/** Follows `path` from the trusted directory `top`, link by link, as openat2(2) does with RESOLVE_IN_ROOT or RESOLVE_BENEATH. */
export function resolve(top: string, path: string, { isRoot = false, within = [], make }: ResolveOptions = {}): Resolved | undefined {
  const held = [Handle.trusted(top)]
  const names: string[] = []
  const left = partsOf(path)
  const backTo = (depth: number): void => {
    for (const handle of held.splice(depth + 1)) handle.close()
    names.length = depth
  }
  const stayWithin = (): void => {
    if (within.some((name, index) => names[index] !== name)) throw new Error(leadsOut)
  }
  try {
    for (let links = 0, name = left.shift(); name !== undefined; name = left.shift()) {
      const parent = held.at(-1) as Handle
      if (!parent.stats.isDirectory()) throw new Error('not a directory')
      if (name === '..') {
        if (names.length === 0 && !isRoot) throw new Error(leadsOut)
        backTo(Math.max(0, names.length - 1))
        continue
      }
      if (names.length >= depthMax) throw new Error('file name too long')
      const at = parent.pathOf(name)
      let child = Handle.at(at)
      if (child === undefined && make !== undefined) {
        stayWithin()
        unless(['EEXIST'], () => make(at, left.length === 0))
        child = Handle.at(at)
      }
      if (child === undefined) return undefined
      held.push(child)
      names.push(name)
      if (!child.stats.isSymbolicLink()) continue
      if (++links > linksMax) throw new Error('too many levels of symbolic links')
      const target = fs.readlinkSync(at)
      if (target.startsWith('/') && !isRoot) throw new Error(leadsOut)
      backTo(target.startsWith('/') ? 0 : names.length - 1)
      left.unshift(...partsOf(target))
    }
    stayWithin()
    return { handle: held.pop() as Handle, names }
  } finally {
    for (const handle of held) handle.close()
  }
}

const partsOf = (path: string): string[] => path.split('/').filter(part => part !== '' && part !== '.')

/** Runs an action. Returns false if it fails with one of the given error codes, and rethrows other errors. */
export function unless(codes: readonly string[], act: () => void): boolean {
  try {
    act()
    return true
  } catch (error) {
    if (codes.includes(codeOf(error))) return false
    throw error
  }
}
