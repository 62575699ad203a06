// Reads and writes individual files in a shell run's filesystem for the port's owner, using the run's permissions.

import type { VolumeFile } from '../../../kubernetes/kubelet/index.js'
import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import { FileFault, type FileView, faultTexts, type ShellVolumes, viewOf } from '../../filesystem/index.js'
import type { ShellEntry, ShellWrite } from '../index.js'

export const readFrom = async (fs: FileView | undefined, path: string): Promise<Uint8Array | null> =>
  fs === undefined ? null : await fs.readFileBuffer(path).catch(() => null)

export async function readVolumeFile(volumes: ShellVolumes, { volume, path, bytesMax }: VolumeFile): Promise<Uint8Array | null> {
  const mount = volumes.get(volume)
  const fs = mount && viewOf(mount)
  const stat = await fs?.stat(`/${path}`).catch(() => undefined)
  return stat === undefined || stat.special !== undefined || stat.size > bytesMax ? null : readFrom(fs, `/${path}`)
}

export async function lookAt(fs: FileView, path: string): Promise<ShellEntry | Refusal> {
  try {
    const { isDirectory, mode, uid, gid } = await fs.stat(path)
    if (isDirectory) return { kind: 'directory', names: (await fs.readdir(path)).sort(), mode, uid, gid }
    return { kind: 'file', bytes: await fs.readFileBuffer(path), mode, uid, gid }
  } catch (error) {
    return refusalOf(error, path)
  }
}

export async function writeTo(fs: FileView, { path, bytes, mode }: ShellWrite): Promise<undefined | Refusal> {
  try {
    const isNew = !(await fs.exists(path))
    await fs.writeFile(path, bytes)
    if (isNew) await fs.chmod(path, mode)
    return undefined
  } catch (error) {
    return refusalOf(error, path)
  }
}

/** Formats the error as Go's os package does. */
const refusalOf = (error: unknown, path: string): Refusal =>
  refuse('failed', `open ${path}: ${error instanceof FileFault ? faultTexts[error.code] : String(error)}`)
