// Stores a persistent volume, or a node's hostPath volumes, in a cluster with real containers. The files on disk have
// their real owners.
//
// It needs no index file, so the threads of real containers and of stand-ins can both open it. The directory is filled
// under a temporary name and is renamed before removal, so after a crash it is either complete or absent.

import { createHash, randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { OpenedVolume, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { syncPath } from '../../runtime/platform/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { markFileOf } from '../../runtime/threads/index.js'
import { ignoreErrors } from './descriptor-based-file-handle.js'
import { removeDirectory } from './recursive-operations.js'

export interface VolumeFolders {
  readonly volumes: string
  readonly marks: string
}

export const volumeFolders = (dataDir: string, machine: string): VolumeFolders => ({
  volumes: path.join(dataDir, 'disks', machine, 'volumes'),
  marks: markFileOf(dataDir, `${machine}/volumes`)
})

const labelLengthMax = 120

/**
 * Returns the paths of a volume on disk (docs/reference/volumes.md). The marker file records that the volume existed,
 * even if the machine's whole disk is lost.
 */
export function volumePaths(
  { volumes, marks }: VolumeFolders,
  name: string
): { directory: string; index: string; mark: string } {
  const hash = createHash('sha256').update(name).digest('hex')
  const label = path.basename(name).replace(/[^\w.-]/g, '_')
  const index = `volume-${hash.slice(0, 40)}`
  return {
    directory: path.join(volumes, `${label.slice(0, labelLengthMax)}-${hash.slice(0, 8)}`),
    index: path.join(volumes, index),
    mark: path.join(marks, index)
  }
}

export class PersistentDirectory {
  readonly path: string
  readonly #indexFile: string
  readonly #markerFile: string

  constructor(folders: VolumeFolders, name: string) {
    const { directory, index, mark } = volumePaths(folders, name)
    this.path = directory
    this.#indexFile = index
    this.#markerFile = mark
  }

  /** Opens the volume. If it does not exist, it is created with the given files. */
  async open(initial: Pick<VolumeFiles, 'files' | 'modes' | 'rootMode'>): Promise<OpenedVolume> {
    if (fs.existsSync(this.#indexFile))
      throw new Error(
        `this volume was created without --runtime runc. Move ${this.#indexFile} away to use its files, which root will own`
      )
    const state = fs.existsSync(this.path) ? 'there' : fs.existsSync(this.#markerFile) ? 'lost' : 'new'
    if (state !== 'there') await this.#create(initial)
    if (!fs.existsSync(this.#markerFile)) {
      fs.mkdirSync(path.dirname(this.#markerFile), { recursive: true, mode: 0o700 })
      fs.writeFileSync(this.#markerFile, '')
    }
    return { was: state, missingCount: 0, missing: [] }
  }

  async #create({
    files,
    modes = {},
    rootMode = 0o777
  }: Pick<VolumeFiles, 'files' | 'modes' | 'rootMode'>): Promise<void> {
    const tempPath = `${this.path}.new-${randomUUID()}`
    // The parent folder's mode stops other users of the host from reaching files that containers write, such as setuid
    // programs.
    fs.mkdirSync(tempPath, { recursive: true, mode: 0o700 })
    try {
      for (const [name, content] of Object.entries(files)) {
        const parts = name.split('/')
        for (let depth = 1; depth < parts.length; depth++) {
          const directory = path.join(tempPath, ...parts.slice(0, depth))
          if (ignoreErrors(['EEXIST'], () => fs.mkdirSync(directory))) fs.chmodSync(directory, 0o755)
        }
        if (!name.endsWith('/')) fs.writeFileSync(path.join(tempPath, name), content)
        fs.chmodSync(path.join(tempPath, name), getOwn(modes, name) ?? (name.endsWith('/') ? 0o755 : 0o644))
      }
      fs.chmodSync(tempPath, rootMode)
      // The ignored errors mean that another thread created the volume first.
      if (!fs.existsSync(this.path)) ignoreErrors(['ENOTEMPTY', 'EEXIST'], () => fs.renameSync(tempPath, this.path))
    } finally {
      fs.rmSync(tempPath, { recursive: true, force: true })
    }
    // Sync the parent folders, which may also be new. A container's fsync does not cover directory entries above its
    // volume.
    for (const up of ['..', '../..', '../../..']) await syncPath(fs.realpathSync(path.join(this.path, up)))
  }

  async remove(): Promise<void> {
    const tempPath = `${this.path}.aside`
    fs.rmSync(this.#markerFile, { force: true })
    await removeDirectory(tempPath)
    ignoreErrors(['ENOENT'], () => fs.renameSync(this.path, tempPath))
    await removeDirectory(tempPath)
  }
}
