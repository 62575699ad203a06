// Recursively measures a directory, changes its group, or removes it. No operation follows a symlink, even if the tree
// changes concurrently.

import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { depthMax, Handle, unless } from './handle.js'

const filesPerTurnMax = 256
const blockBytes = 512
/** Each round removes up to `depthMax` levels, and anything that a container has added since the previous round. */
const removalRoundsMax = 1024

interface Visitor {
  /** Called before a directory's entries are visited. */
  readonly enter?: (handle: Handle) => void
  /** Called after a directory's entries are visited. `isTooDeep` is true if they were skipped because of the depth limit. */
  readonly leave?: (at: fs.PathLike, handle: Handle, isTooDeep: boolean) => void
}

/** Visits everything below `top`. No container may be able to change any component of that path. */
function walk(top: string, { enter, leave }: Visitor): Promise<void> {
  let count = 0
  const visit = async (at: fs.PathLike, depth: number): Promise<void> => {
    const handle = Handle.at(at)
    if (handle === undefined) return
    try {
      enter?.(handle)
      if (++count % filesPerTurnMax === 0) await setImmediate()
      const isDirectory = handle.stats.isDirectory()
      if (isDirectory && depth < depthMax) for (const name of namesIn(handle)) await visit(handle.pathOf(name), depth + 1)
      leave?.(at, handle, isDirectory && depth >= depthMax)
    } finally {
      handle.close()
    }
  }
  return visit(top, 0)
}

function namesIn(directory: Handle): readonly Buffer[] {
  let names: readonly Buffer[] = []
  unless(['ENOENT'], () => {
    names = fs.readdirSync(directory.path, { encoding: 'buffer' })
  })
  return names
}

/** Returns the disk usage of a directory in bytes, as `du` counts it. */
export async function measureDirectory(path: string): Promise<number> {
  let bytes = 0
  const counted = new Set<number>()
  await walk(path, {
    enter({ stats }) {
      if (!counted.has(stats.ino)) bytes += stats.blocks * blockBytes
      if (stats.isFile() && stats.nlink > 1) counted.add(stats.ino)
    }
  })
  return bytes
}

/** Sets a file's owner and mode. The mode is set last, because changing the owner clears the setuid and setgid bits. */
export function setAccess({ path, stats }: Handle, { uid = -1, gid = -1, mode }: { uid?: number; gid?: number; mode: number }): void {
  if (stats.isSymbolicLink()) return
  if ((uid >= 0 && uid !== stats.uid) || (gid >= 0 && gid !== stats.gid)) fs.chownSync(path, uid, gid)
  fs.chmodSync(path, mode & 0o7777)
}

/**
 * Applies an fsGroup like upstream's SetVolumeOwnership. `path` must be trusted. With `onlyIfRootDiffers`, nothing is
 * done if the top directory already has the right group and mode.
 */
export async function giveToGroup(path: string, gid: number, { isReadOnly = false, onlyIfRootDiffers = false } = {}): Promise<void> {
  const give = (handle: Handle): void => {
    if (!isGiven(handle.stats)) setAccess(handle, { gid, mode: handle.stats.mode | maskOf(handle.stats) })
  }
  const maskOf = (stats: fs.Stats): number => (isReadOnly ? 0o440 : 0o660) | (stats.isDirectory() ? 0o2110 : 0)
  const isGiven = (stats: fs.Stats): boolean => stats.gid === gid && (stats.mode & maskOf(stats)) === maskOf(stats)
  // The top directory is changed last, so its group shows whether an earlier run completed.
  if (!onlyIfRootDiffers || !isGiven(fs.statSync(path))) await walk(`${path}/.`, { leave: (_, handle) => give(handle) })
}

/** Removes a directory recursively. If the path is a symlink, only the symlink is removed. */
export async function removeDirectory(path: string): Promise<void> {
  const raced = ['ENOENT', 'ENOTEMPTY', 'ENOTDIR', 'EISDIR']
  for (let round = 0; round < removalRoundsMax; round++) {
    await walk(path, {
      leave(at, { stats }, isTooDeep) {
        if (isTooDeep) unless(raced, () => fs.renameSync(at, `${path}/${randomUUID()}`))
        else unless(raced, () => (stats.isDirectory() ? fs.rmdirSync(at) : fs.unlinkSync(at)))
      }
    })
    if (fs.lstatSync(path, { throwIfNoEntry: false }) === undefined) return
    await setImmediate()
  }
  throw new Error(`could not remove ${path}: something keeps writing there`)
}
