// Writes a ConfigMap, Secret, downward API or projected volume for real containers, with upstream's owners and modes.
// Containers mount these directories read-only and cannot mount anything, so plain paths are safe here.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { switchDataLink } from '../../directories/index.js'

export type Content = Pick<VolumeFiles, 'files' | 'modes' | 'owners' | 'group' | 'rootMode'>

const groupReads = 0o440
const groupEnters = 0o2550

/** Creates the directory, or replaces its content. */
export function writeAtomically(directory: string, content: Content): void {
  const at = (name: string): string => path.join(directory, name)
  const isNew = !fs.existsSync(directory)
  if (isNew) makeDirectory(directory, content.rootMode ?? 0o777, content.group)
  const time = new Date().toISOString().slice(0, 19).replace(/[-T:]/g, '_')
  const fresh = path.basename(fs.mkdtempSync(at(`..${time}.`)))
  try {
    fill(at(fresh), content)
  } catch (error) {
    fs.rmSync(isNew ? directory : at(fresh), { recursive: true, force: true })
    throw error
  }
  switchDataLink(directory, fresh)
}

function fill(top: string, { files, modes = {}, owners = {}, group }: Content): void {
  makeDirectory(top, 0o755, group)
  for (const [name, bytes] of Object.entries(files)) {
    const parts = name.split('/')
    if (parts.includes('..')) throw new Error(`invalid path: must not contain '..': ${name}`)
    for (let depth = 1; depth < parts.length; depth++) makeDirectory(path.join(top, ...parts.slice(0, depth)), 0o755, group)
    const file = path.join(top, name)
    fs.writeFileSync(file, bytes)
    fs.chownSync(file, getOwn(owners, name) ?? -1, group ?? -1)
    fs.chmodSync(file, (getOwn(modes, name) ?? 0o644) | (group === undefined ? 0 : groupReads))
  }
}

function makeDirectory(at: string, mode: number, group: number | undefined): void {
  fs.mkdirSync(at, { recursive: true })
  fs.chownSync(at, -1, group ?? -1)
  fs.chmodSync(at, mode | (group === undefined ? 0 : groupEnters))
}
