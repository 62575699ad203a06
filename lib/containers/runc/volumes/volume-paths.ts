// Resolves the volume paths that pods specify: a hostPath in the node's root, and a subPath within any volume.
//
// Symlinks in the node's root resolve to the node's files, never to the host's. A symlink in a subPath must not lead
// outside the mounted volume.

import * as fs from 'node:fs'
import * as path from 'node:path/posix'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import {
  PathHandle,
  type ResolvedPath,
  type ResolveOptions,
  resolveBeneath,
  setAccess
} from '../../directories/index.js'

type VolumeLocation = Pick<VolumeFiles, 'at' | 'isNode'>

const hostPathTypes: Readonly<Record<string, readonly [is: (stats: fs.Stats) => boolean, text: string]>> = {
  Directory: [stats => stats.isDirectory(), 'directory'],
  File: [stats => stats.isFile(), 'file'],
  Socket: [stats => stats.isSocket(), 'socket file'],
  CharDevice: [stats => stats.isCharacterDevice(), 'character device'],
  BlockDevice: [stats => stats.isBlockDevice(), 'block device']
}

/**
 * Checks or creates a hostPath according to its type. Throws the same errors as the kubelet. `volumeRoot` is the
 * volume's directory.
 */
export function prepareHostPath(volumeRoot: string, { at = '/', isNode = false }: VolumeLocation, type: string): void {
  const makeFile = (file: Buffer, isLast: boolean): void => {
    if (!isLast) throw new Error(`open ${at}: no such file or directory`)
    fs.writeFileSync(file, '', { flag: 'wx' })
    setMode(file, 0o644)
  }
  const create = { DirectoryOrCreate: directoryMaker(0o755), FileOrCreate: makeFile }[type]
  const resolved = resolveBeneath(volumeRoot, at, { isRoot: isNode, ...(create && { create }) })
  resolved?.handle.close()
  const [hasType, text = type] = hostPathTypes[type.replace(/OrCreate$/, '')] ?? []
  if (resolved === undefined || hasType?.(resolved.handle.stats) !== true)
    throw new Error(`hostPath type check failed: ${at} is not a ${text}`)
}

/**
 * Resolves the path in a volume that a pod mounts. A missing hostPath without a type is created as a directory, as
 * container runtimes do.
 */
export const resolveVolumeBase = (volumeRoot: string, { at = '/', isNode = false }: VolumeLocation): ResolvedPath =>
  requireResolved(resolveBeneath(volumeRoot, at, { isRoot: isNode, create: directoryMaker(0o755) }))

/**
 * Resolves `subPath` below the volume's base path. Missing directories are created with the mode of the base, as in
 * upstream's SafeMakeDir.
 */
export function resolveSubPath(
  volumeRoot: string,
  location: VolumeLocation,
  subPath: string,
  canCreate = true
): ResolvedPath {
  const { handle, names } = resolveVolumeBase(volumeRoot, location)
  handle.close()
  const make = canCreate && { create: directoryMaker(handle.stats.mode) }
  return requireResolved(
    resolveBeneath(volumeRoot, path.join(...names, subPath), {
      isRoot: location.isNode === true,
      within: names,
      ...make
    })
  )
}

/**
 * Creates the mount point for a nested mount in a read-only volume, where runc cannot create it. See upstream's
 * MakeNestedMountpoints.
 */
export function makeMountPoint(volumeRoot: string, at: string, isDirectory: boolean): void {
  const create = (location: Buffer, isLast: boolean): void =>
    isLast && !isDirectory ? fs.writeFileSync(location, '') : directoryMaker(0o755)(location, isLast)
  resolveBeneath(volumeRoot, at, { create })?.handle.close()
}

/**
 * Returns null if the path is not a regular file or is larger than `bytesMax`, and rejects if the path does not exist.
 * Data that a container appends during the read is ignored.
 */
export async function readRegularFile(volumeRoot: string, at: string, bytesMax: number): Promise<Uint8Array | null> {
  using handle = requireResolved(resolveBeneath(volumeRoot, at, { isRoot: true })).handle
  const { size } = handle.stats
  if (!handle.stats.isFile() || size > bytesMax) return null
  await using file = await fs.promises.open(handle.path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
  const { buffer, bytesRead } = await file.read(new Uint8Array(size), 0, size, 0)

  return buffer.subarray(0, bytesRead)
}

function requireResolved(resolved: ResolvedPath | undefined): ResolvedPath {
  if (resolved === undefined) throw new Error('no such file or directory')
  return resolved
}

const directoryMaker =
  (mode: number): NonNullable<ResolveOptions['create']> =>
  at => {
    fs.mkdirSync(at, 0o700)
    setMode(at, mode)
  }

/** Sets the exact mode, regardless of the umask. */
function setMode(at: Buffer, mode: number): void {
  using handle = PathHandle.openNoFollow(at)
  // A container may have moved a file of its own there, which must not become setgid.
  if (handle !== undefined) setAccess(handle, { mode: handle.stats.isDirectory() ? mode : mode & 0o777 })
}
