// Reads and writes individual files in a shell run's filesystem for the port's owner, using the run's permissions.

import type { VolumeFile } from '../../../kubernetes/kubelet/index.js'
import { type Rejection, reject } from '../../../runtime/actor/index.js'
import { errnoMessages, FileError, type FileView, rootViewOf, type ShellVolumes } from '../../filesystem/index.js'
import type { ShellFileEntry, ShellWrite } from '../index.js'

export const readFileOrNull = async (fs: FileView | undefined, path: string): Promise<Uint8Array | null> =>
  fs === undefined ? null : await fs.readFileBuffer(path).catch(() => null)

export async function readVolumeFile(
  volumes: ShellVolumes,
  { volume, path, bytesMax }: VolumeFile
): Promise<Uint8Array | null> {
  const mount = volumes.get(volume)
  const fs = mount && rootViewOf(mount)
  const stat = await fs?.stat(`/${path}`).catch(() => undefined)
  return stat === undefined || stat.special !== undefined || stat.size > bytesMax
    ? null
    : readFileOrNull(fs, `/${path}`)
}

export async function readEntry(fs: FileView, path: string): Promise<ShellFileEntry | Rejection> {
  try {
    const { isDirectory, mode, uid, gid } = await fs.stat(path)
    if (isDirectory) return { kind: 'directory', names: (await fs.readdir(path)).sort(), mode, uid, gid }
    return { kind: 'file', bytes: await fs.readFileBuffer(path), mode, uid, gid }
  } catch (error) {
    return toRejection(error, path)
  }
}

export async function writeRunFile(fs: FileView, { path, bytes, mode }: ShellWrite): Promise<undefined | Rejection> {
  try {
    const isNew = !(await fs.exists(path))
    await fs.writeFile(path, bytes)
    if (isNew) await fs.chmod(path, mode)
    return undefined
  } catch (error) {
    return toRejection(error, path)
  }
}

/** Formats the error as Go's os package does. */
const toRejection = (error: unknown, path: string): Rejection =>
  reject('failed', `open ${path}: ${error instanceof FileError ? errnoMessages[error.code] : String(error)}`)
