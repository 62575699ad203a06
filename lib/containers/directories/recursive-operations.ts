// Recursively measures a directory, changes its group, or removes it. No operation follows a symlink, even if the tree
// changes concurrently.

import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { depthMax, ignoreErrors, PathHandle } from './descriptor-based-file-handle.js'

const filesPerTurnMax = 256
const blockBytes = 512
/** Each round removes up to `depthMax` levels, and anything that a container has added since the previous round. */
const removalRoundsMax = 1024

interface Visitor {
  /** Called before a directory's entries are visited. */
  readonly enter?: (handle: PathHandle) => void
  /**
   * Called after a directory's entries are visited. `isTooDeep` is true if they were skipped because of the depth
   * limit.
   */
  readonly leave?: (entryPath: fs.PathLike, handle: PathHandle, isTooDeep: boolean) => void
}

/** Visits everything below `top`. No container may be able to change any component of that path. */
function walk(top: string, { enter, leave }: Visitor): Promise<void> {
  let count = 0
  const visit = async (entryPath: fs.PathLike, depth: number): Promise<void> => {
    using handle = PathHandle.openNoFollow(entryPath)
    if (handle === undefined) return
    enter?.(handle)
    if (++count % filesPerTurnMax === 0) await setImmediate()
    const isDirectory = handle.stats.isDirectory()
    if (isDirectory && depth < depthMax)
      for (const name of listNames(handle)) await visit(handle.pathOf(name), depth + 1)
    leave?.(entryPath, handle, isDirectory && depth >= depthMax)
  }
  return visit(top, 0)
}

function listNames(directory: PathHandle): readonly Buffer[] {
  let names: readonly Buffer[] = []
  ignoreErrors(['ENOENT'], () => {
    names = fs.readdirSync(directory.path, { encoding: 'buffer' })
  })
  return names
}

/** Returns the disk usage of a directory in bytes, as `du` counts it. */
export const measureDirectory = async (path: string): Promise<number> => (await measureUsage(path)).bytes

/** Like `measureDirectory`, but also counts the inodes. */
export async function measureUsage(path: string): Promise<{ readonly bytes: number; readonly files: number }> {
  const usage = { bytes: 0, files: 0 }
  const counted = new Set<number>()
  await walk(path, {
    enter({ stats }) {
      if (counted.has(stats.ino)) return
      usage.bytes += stats.blocks * blockBytes
      usage.files++
      if (stats.isFile() && stats.nlink > 1) counted.add(stats.ino)
    }
  })
  return usage
}

/** Sets a file's owner and mode. The mode is set last, because changing the owner clears the setuid and setgid bits. */
export function setAccess(
  { path, stats }: PathHandle,
  { uid = -1, gid = -1, mode }: { uid?: number; gid?: number; mode: number }
): void {
  if (stats.isSymbolicLink()) return
  if ((uid >= 0 && uid !== stats.uid) || (gid >= 0 && gid !== stats.gid)) fs.chownSync(path, uid, gid)
  fs.chmodSync(path, mode & 0o7777)
}

/**
 * Applies an fsGroup like upstream's SetVolumeOwnership. `path` must be trusted. With `onlyIfRootDiffers`, nothing is
 * done if the top directory already has the right group and mode.
 */
export async function setVolumeOwnership(
  path: string,
  gid: number,
  { isReadOnly = false, onlyIfRootDiffers = false } = {}
): Promise<void> {
  const applyGroup = (handle: PathHandle): void => {
    if (!hasGroupAccess(handle.stats)) setAccess(handle, { gid, mode: handle.stats.mode | maskOf(handle.stats) })
  }
  const maskOf = (stats: fs.Stats): number => (isReadOnly ? 0o440 : 0o660) | (stats.isDirectory() ? 0o2110 : 0)
  const hasGroupAccess = (stats: fs.Stats): boolean =>
    stats.gid === gid && (stats.mode & maskOf(stats)) === maskOf(stats)
  // The top directory is changed last, so its group shows whether an earlier run completed.
  if (!onlyIfRootDiffers || !hasGroupAccess(fs.statSync(path)))
    await walk(`${path}/.`, { leave: (_, handle) => applyGroup(handle) })
}

/** Removes a directory recursively. If the path is a symlink, only the symlink is removed. */
export async function removeDirectory(path: string): Promise<void> {
  const raceErrorCodes = ['ENOENT', 'ENOTEMPTY', 'ENOTDIR', 'EISDIR']
  for (let round = 0; round < removalRoundsMax; round++) {
    await walk(path, {
      leave(entryPath, { stats }, isTooDeep) {
        if (isTooDeep) ignoreErrors(raceErrorCodes, () => fs.renameSync(entryPath, `${path}/${randomUUID()}`))
        else
          ignoreErrors(raceErrorCodes, () => (stats.isDirectory() ? fs.rmdirSync(entryPath) : fs.unlinkSync(entryPath)))
      }
    })
    if (fs.lstatSync(path, { throwIfNoEntry: false }) === undefined) return
    await setImmediate()
  }
  throw new Error(`could not remove ${path}: something keeps writing there`)
}
