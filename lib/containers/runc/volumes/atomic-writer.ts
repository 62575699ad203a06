// Writes a ConfigMap, Secret, downward API or projected volume for real containers, with upstream's owners and modes.
// Containers mount these directories read-only and cannot mount anything, so plain paths are safe here.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { switchDataLink } from '../../directories/index.js'

export type VolumeContent = Pick<VolumeFiles, 'files' | 'modes' | 'owners' | 'group' | 'rootMode'>

const fsGroupFileBits = 0o440
const fsGroupDirectoryBits = 0o2550

/** Creates the directory, or replaces its content. */
export function writeAtomically(directory: string, content: VolumeContent): void {
  const pathOf = (name: string): string => path.join(directory, name)
  const isNew = !fs.existsSync(directory)
  if (isNew) makeDirectory(directory, content.rootMode ?? 0o777, content.group)
  const time = new Date().toISOString().slice(0, 19).replace(/[-T:]/g, '_')
  const newDataDir = path.basename(fs.mkdtempSync(pathOf(`..${time}.`)))
  try {
    writeFiles(pathOf(newDataDir), content)
  } catch (error) {
    fs.rmSync(isNew ? directory : pathOf(newDataDir), { recursive: true, force: true })
    throw error
  }
  switchDataLink(directory, newDataDir)
}

function writeFiles(root: string, { files, modes = {}, owners = {}, group }: VolumeContent): void {
  makeDirectory(root, 0o755, group)
  for (const [name, bytes] of Object.entries(files)) {
    const segments = name.split('/')
    if (segments.includes('..')) throw new Error(`invalid path: must not contain '..': ${name}`)
    for (let depth = 1; depth < segments.length; depth++)
      makeDirectory(path.join(root, ...segments.slice(0, depth)), 0o755, group)
    const file = path.join(root, name)
    fs.writeFileSync(file, bytes)
    fs.chownSync(file, getOwn(owners, name) ?? -1, group ?? -1)
    fs.chmodSync(file, (getOwn(modes, name) ?? 0o644) | (group === undefined ? 0 : fsGroupFileBits))
  }
}

function makeDirectory(directory: string, mode: number, group: number | undefined): void {
  fs.mkdirSync(directory, { recursive: true })
  fs.chownSync(directory, -1, group ?? -1)
  fs.chmodSync(directory, mode | (group === undefined ? 0 : fsGroupDirectoryBits))
}
