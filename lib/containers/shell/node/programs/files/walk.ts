// Walk: everything below a directory, for the programs that take `-R`.

import type { FileStat } from '../../../../filesystem/index.js'
import { reasonOf } from '../../system/failures.js'
import type { Process } from '../../system/process.js'

export interface Entry {
  readonly path: string
  readonly stat: FileStat
  readonly depth: number
}

export interface Visitor {
  /** Which links are followed: all, the one that is named, or none. */
  readonly follows?: 'all' | 'named' | 'none'
  /** Called before what is in a directory. False: that is left out. */
  before?(entry: Entry): Promise<boolean | void>
  after?(entry: Entry): Promise<unknown>
}

export const below = (folder: string, name: string): string => (folder.endsWith('/') ? folder + name : `${folder}/${name}`)

/** Tells of each system call that fails, goes on, and answers 1 then. */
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
