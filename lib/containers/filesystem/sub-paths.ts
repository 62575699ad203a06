// Mounts a volume or its `subPath`, and checks that a `subPath` stays inside the volume.

import * as path from 'node:path/posix'
import type { ShellMount, ShellProtocol } from '../shell/index.js'
import { FileTree, type Inode } from './in-memory-filesystem.js'
import { ensurePath, mountAtPath, rootViewOf } from './mount-points.js'
import { Mount } from './mounts.js'
import type { ShellVolumes } from './volumes/volumes.js'

/**
 * Creates a bind mount of a volume or of its `subPath`. Like the kubelet, it creates a missing `subPath` with the mode
 * of the volume's root.
 */
export function createVolumeMount(
  { volume, subPath = '', readOnly = false, isDeeplyReadOnly = false, propagation }: ShellMount,
  volumes: ShellVolumes
): Mount | undefined {
  const volumeMount = volumes.get(volume)
  if (volumeMount === undefined) return undefined
  const create = (tree: FileTree): Inode => tree.newDirectory(volumeMount.tree.root, volumeMount.tree.root.mode)
  const location = ensurePath(volumeMount, volumeMount.tree.only ?? subPath, create)
  return (
    location && Mount.copy(location, { isReadOnly: readOnly, isDeeplyReadOnly, propagation: propagation ?? 'private' })
  )
}

/**
 * Returns true if a symlink in `subPath` points outside `base`. A volume with its own filesystem (`base` is `/`) is
 * treated as mounted inside the node's filesystem, so an absolute symlink points outside it.
 */
async function escapesVolume(volume: Mount, base: string, subPath: string): Promise<boolean> {
  const isWhole = path.join('/', base) === '/'
  const view = rootViewOf(isWhole ? mountInEmptyRoot(volume) : volume)
  const top = await view.realpath(isWhole ? unreachablePath : base).catch(() => undefined)
  if (top === undefined) return false // The base directory does not exist yet.
  let at = top
  for (const part of subPath.split('/').filter(part => part !== '' && part !== '.')) {
    at += `/${part}`
    // The rest of the path is missing, and will be created inside the volume.
    if (!(await view.lstat(at).then(Boolean, () => false))) return false
    const resolved = await view.realpath(at).catch(() => '')
    if (resolved !== top && !resolved.startsWith(`${top}/`)) return true
  }
  return false
}

function mountInEmptyRoot(volume: Mount): Mount {
  const node = Mount.of({ ...volume.filesystem, tree: new FileTree(0, volume.tree.nowMs) })
  mountAtPath(Mount.copy(volume.rootLocation), node, unreachablePath)
  return node
}

type SubPath = Parameters<ShellProtocol['provideSubPath']>[0]

/**
 * Handles the shell's `provideSubPath` request by creating the `subPath` if it is missing. Returns false if it points
 * outside the volume.
 */
export async function prepareSubPath(volumes: ShellVolumes, { volume, base, subPath }: SubPath): Promise<boolean> {
  const mount = await volumes.set(volume)
  if (await escapesVolume(mount, base, subPath)) return false
  createVolumeMount({ path: '/', volume: volume.name, subPath: path.join(base, subPath) }, volumes)
  return true
}

const unreachablePath = '/\0' // No symlink can refer to a path that contains a NUL byte.
