// SubPaths: what of a volume is mounted, if not the whole.

import * as path from 'node:path/posix'
import type { ShellMount, ShellProtocol } from '../shell/index.js'
import { FileTree, type Inode } from './file-tree.js'
import { mountedAt, providedAt, viewOf } from './mount-points.js'
import { Mount } from './mounts.js'
import type { ShellVolumes } from './volumes/volumes.js'

/** A copy of the whole volume, or of what is at its subPath, which is made if nothing is (with the mode of the volume, as kubelet does it). */
export function mountOf(
  { volume, subPath = '', readOnly = false, isDeeplyReadOnly = false, propagation }: ShellMount,
  volumes: ShellVolumes
): Mount | undefined {
  const whole = volumes.get(volume)
  if (whole === undefined) return undefined
  const make = (tree: FileTree): Inode => tree.newDirectory(whole.tree.root, whole.tree.root.mode)
  const spot = providedAt(whole, whole.tree.only ?? subPath, make)
  return spot && Mount.copy(spot, { isReadOnly: readOnly, isDeeplyReadOnly, propagation: propagation ?? 'private' })
}

/**
 * Whether links lead from `base`/`subPath` to something that is not in `base`. A volume with a filesystem of its own (`base` is `/`) is
 * somewhere in the node's, whose other files an absolute link means.
 */
async function leadsOut(volume: Mount, base: string, subPath: string): Promise<boolean> {
  const isWhole = path.join('/', base) === '/'
  const view = viewOf(isWhole ? somewhere(volume) : volume)
  const top = await view.realpath(isWhole ? unnamed : base).catch(() => undefined)
  if (top === undefined) return false // Nothing is there yet.
  let at = top
  for (const part of subPath.split('/').filter(part => part !== '' && part !== '.')) {
    at += `/${part}`
    if (!(await view.lstat(at).then(Boolean, () => false))) return false // It will be made there.
    const leadsTo = await view.realpath(at).catch(() => '')
    if (leadsTo !== top && !leadsTo.startsWith(`${top}/`)) return true
  }
  return false
}

function somewhere(volume: Mount): Mount {
  const node = Mount.of({ ...volume.filesystem, tree: new FileTree(0, volume.tree.nowMs) })
  mountedAt(Mount.copy(volume.spot), node, unnamed)
  return node
}

type SubPath = Parameters<ShellProtocol['provideSubPath']>[0]

/** As the port has it. */
export async function provideSubPath(volumes: ShellVolumes, { volume, base, subPath }: SubPath): Promise<boolean> {
  const mount = await volumes.set(volume)
  if (await leadsOut(mount, base, subPath)) return false
  mountOf({ path: '/', volume: volume.name, subPath: path.join(base, subPath) }, volumes)
  return true
}

const unnamed = '/\0' // No link can name it.
