// Walks a directory tree, for the programs that operate recursively.

import type { FileStat } from '../../../../filesystem/index.js'
import { strerror } from '../../system/errors.js'
import type { Process } from '../../system/process.js'

export interface WalkEntry {
  readonly path: string
  readonly stat: FileStat
  readonly depth: number
}

export interface WalkVisitor {
  /** Which symlinks to follow: all, only the starting path (`named`), or none. */
  readonly followLinks?: 'all' | 'named' | 'none'
  /**
   * Called for every entry. For a directory, it is called before the contents are visited, and returning false skips
   * them.
   */
  before?(entry: WalkEntry): Promise<boolean | void>
  after?(entry: WalkEntry): Promise<unknown>
}

export const joinPath = (folder: string, name: string): string =>
  folder.endsWith('/') ? folder + name : `${folder}/${name}`

/**
 * Visits `path` and everything below it. If a system call fails, it prints the error, continues, and finally returns 1.
 */
export async function walk(
  process: Process,
  path: string,
  visitor: WalkVisitor,
  ancestors: readonly unknown[] = []
): Promise<number> {
  const { followLinks = 'none' } = visitor
  let code = 0
  try {
    await process.yieldCpu()
    const target =
      followLinks === 'all' || (followLinks === 'named' && ancestors.length === 0)
        ? await process.stat(path)
        : undefined
    const entry = { path, stat: target ?? (await process.fs.lstat(process.path(path))), depth: ancestors.length }
    const { identity, isDirectory } = entry.stat
    if (isDirectory && followLinks === 'all' && ancestors.includes(identity))
      return process.printError(`${path}: File system loop detected`).then(() => 1)
    if ((await visitor.before?.(entry)) !== false && isDirectory)
      for (const name of await process.list(path))
        code |= await walk(process, joinPath(path, name), visitor, [...ancestors, identity])
    await visitor.after?.(entry)
    return code
  } catch (error) {
    await process.printError(`${path}: ${strerror(error)}`)
    return 1
  }
}

export async function walkAll(process: Process, paths: readonly string[], visitor: WalkVisitor): Promise<number> {
  let code = 0
  for (const path of paths) code |= await walk(process, path, visitor)
  return code
}
