// Handle: a file, directory or link that is held by a descriptor, so that it stays the same one whatever becomes of its name.
//
// Node has no openat(2), but `/proc/self/fd/N/name` does the same: the kernel looks up one name in the directory that is held.
// Guarantee: the kernel follows no link of a container here, even if the container swaps names meanwhile.

import * as fs from 'node:fs'

const O_PATH = 0o10000000 // Holds a file without opening it: a FIFO does not wait, and a link is held itself.
const linksMax = 40 // As Linux's MAXSYMLINKS.
export const depthMax = 1024 // Each level takes a descriptor.
const leadsOut = 'a link leads out of the volume'

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ''

export class Handle {
  readonly stats: fs.Stats
  /** Leads to this very file until it is closed. It must not be used if that is a link. */
  readonly path: string
  readonly #descriptor: number

  private constructor(at: fs.PathLike, flags: number) {
    this.#descriptor = fs.openSync(at, O_PATH | flags)
    this.stats = fs.fstatSync(this.#descriptor)
    this.path = `/proc/self/fd/${this.#descriptor}`
  }

  /** Links are followed: no container may be able to change any part of `path`. */
  static trusted(path: string): Handle {
    return new Handle(path, 0)
  }

  /** What has that path, whose last part is not followed. Undefined: nothing has. */
  static at(path: fs.PathLike): Handle | undefined {
    try {
      return new Handle(path, fs.constants.O_NOFOLLOW)
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      throw error
    }
  }

  /** The path of an entry of this directory, for calls that do not follow its last part. Names need not be UTF-8. */
  pathOf(name: string | Buffer): Buffer {
    return Buffer.concat([Buffer.from(`${this.path}/`), Buffer.from(name)])
  }

  close(): void {
    fs.closeSync(this.#descriptor)
  }
}

export interface Resolved {
  readonly handle: Handle // The caller closes it.
  readonly names: readonly string[] // From the top, without links.
}

export interface ResolveOptions {
  /** The top is `/` for absolute links and for `..`. Otherwise these lead out. */
  readonly isRoot?: boolean
  /** The names of the directory that the result, and all that is made, must be in. */
  readonly within?: readonly string[]
  /** Makes what is missing. Without it the result is then undefined. */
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

/** False: it failed with one of these codes. */
export function unless(codes: readonly string[], act: () => void): boolean {
  try {
    act()
    return true
  } catch (error) {
    if (codes.includes(codeOf(error))) return false
    throw error
  }
}
