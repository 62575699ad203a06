// Walks a directory tree, for the programs that operate recursively.

import type { FileStat } from '../../../../filesystem/index.js'
import { reasonOf } from '../../system/failures.js'
import type { Process } from '../../system/process.js'

export interface Entry {
  readonly path: string
  readonly stat: FileStat
  readonly depth: number
}

export interface Visitor {
  /** Which symlinks to follow: all, only the starting path (`named`), or none. */
  readonly follows?: 'all' | 'named' | 'none'
  /** Called before a directory's contents are visited. Returning false skips them. */
  before?(entry: Entry): Promise<boolean | void>
  after?(entry: Entry): Promise<unknown>
}

export const below = (folder: string, name: string): string => (folder.endsWith('/') ? folder + name : `${folder}/${name}`)

/** Visits `path` and everything below it. If a system call fails, it prints the error, continues, and finally returns 1. */
export async function walk(process: Process, path: string, visitor: Visitor, above: readonly unknown[] = []): Promise<number> {
  const { follows = 'none' } = visitor
  let code = 0
  try {
    await process.breathe()
    const target = follows === 'all' || (follows === 'named' && above.length === 0) ? await process.stat(path) : undefined
    const entry = { path, stat: target ?? (await process.fs.lstat(process.path(path))), depth: above.length }
    const { identity, isDirectory } = entry.stat
    if (isDirectory && follows === 'all' && above.includes(identity))
      return process.complain(`${path}: File system loop detected`).then(() => 1)
    if ((await visitor.before?.(entry)) !== false && isDirectory)
      for (const name of await process.list(path)) code |= await walk(process, below(path, name), visitor, [...above, identity])
    await visitor.after?.(entry)
    return code
  } catch (error) {
    await process.complain(`${path}: ${reasonOf(error)}`)
    return 1
  }
}

export async function walkAll(process: Process, paths: readonly string[], visitor: Visitor): Promise<number> {
  let code = 0
  for (const path of paths) code |= await walk(process, path, visitor)
  return code
}
