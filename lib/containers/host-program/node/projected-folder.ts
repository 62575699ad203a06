// Writes the files of a ConfigMap, Secret or token to a host directory. An update appears atomically, as it does in a
// pod. Without symlinks, that holds only for each single file.

import fs from 'node:fs'
import * as path from 'node:path'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { canCreateSymlinks, isAllowedFileName, replaceFile } from '../../../runtime/platform/index.js'
import { switchDataLink } from '../../directories/index.js'

/**
 * Returns the host path for a container's path, with `directory` as its root. Throws if the host would misread a name.
 */
export function pathBelow(directory: string, inContainer: string): string {
  const names = path.posix.normalize(`/${inContainer}`).split('/')
  const forbidden = names.find(name => !isAllowedFileName(name))
  if (forbidden !== undefined)
    throw new Error(`Windows does not allow the file name ${JSON.stringify(forbidden)}: choose another`)
  return path.join(directory, ...names)
}

/** `mountPoints` are the host paths of other mounts inside the directory, which hide the volume's own files. */
export function writeProjected(
  directory: string,
  { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>,
  mountPoints: readonly string[] = []
): void {
  fs.mkdirSync(directory, { recursive: true })
  if (!canCreateSymlinks) return replaceEachFile(directory, files, mountPoints)
  const data = fs.mkdtempSync(`${directory}/..`)
  writeFiles(data, { files, modes })
  switchDataLink(directory, path.basename(data))
}

/** The file `..files` lists the previous content. Windows cannot replace read-only files, so modes are not applied. */
function replaceEachFile(directory: string, files: VolumeFiles['files'], mountPoints: readonly string[]): void {
  const isVisible = (name: string): boolean =>
    !mountPoints.some(at => (pathBelow(directory, name) + path.sep).startsWith(at + path.sep))
  const list = path.join(directory, '..files')
  using staging = fs.mkdtempDisposableSync(path.join(directory, '..new-'))
  writeFiles(staging.path, { files })
  const previous: string[] = fs.existsSync(list) ? JSON.parse(fs.readFileSync(list, 'utf8')) : []
  for (const name of previous.filter(isVisible))
    if (!Object.hasOwn(files, name)) fs.rmSync(pathBelow(directory, name), { force: true })
  fs.writeFileSync(list, JSON.stringify(Object.keys(files)))
  for (const name of Object.keys(files).filter(isVisible)) {
    fs.mkdirSync(path.dirname(pathBelow(directory, name)), { recursive: true })
    try {
      replaceFile(pathBelow(staging.path, name), pathBelow(directory, name))
    } catch {
      // The program keeps the file open.
      fs.writeFileSync(pathBelow(directory, name), fs.readFileSync(pathBelow(staging.path, name)))
    }
  }
}

/** Writes files into a directory. No path can escape it, and every file is readable by its owner. */
export function writeFiles(directory: string, { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>): void {
  for (const [relativePath, content] of Object.entries(files)) {
    const file = pathBelow(directory, relativePath)
    for (let at = file; at.length > directory.length; at = path.dirname(at))
      if (fs.existsSync(at) && !fs.readdirSync(path.dirname(at)).includes(path.basename(at)))
        throw new Error(`this drive cannot tell ${relativePath} from another file of the volume: rename one of them`)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, content, {
      mode: (((Object.hasOwn(modes, relativePath) ? modes[relativePath] : undefined) ?? 0o644) & 0o777) | 0o400
    })
  }
}
