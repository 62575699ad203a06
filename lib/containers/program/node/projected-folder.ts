// ProjectedFolder: the files of a ConfigMap, a Secret or a token in a directory of the host.
//
// Guarantee: new content comes all at once, behind the link `..data`, as a kubelet writes it. What else is in the directory stays.

import fs from 'node:fs'
import * as path from 'node:path'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'

const linkToData = '..data'

export function writeProjected(directory: string, { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>): void {
  fs.mkdirSync(directory, { recursive: true })
  const targetOf = (name: string): string => {
    const at = path.join(directory, name)
    return fs.lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink() === true ? fs.readlinkSync(at) : ''
  }
  const [before, oldData] = [fs.readdirSync(directory), targetOf(linkToData)]
  const data = fs.mkdtempSync(`${directory}/..`)
  writeFiles(data, { files, modes })
  fs.symlinkSync(path.basename(data), path.join(directory, `${linkToData}_new`))
  fs.renameSync(path.join(directory, `${linkToData}_new`), path.join(directory, linkToData))
  const names = new Set(fs.readdirSync(data))
  for (const name of names) if (!before.includes(name)) fs.symlinkSync(`${linkToData}/${name}`, path.join(directory, name))
  const gone = before.filter(name => !names.has(name) && targetOf(name) === `${linkToData}/${name}`)
  for (const name of gone) fs.unlinkSync(path.join(directory, name))
  if (oldData !== '') fs.rmSync(path.join(directory, oldData), { recursive: true })
}

/** Paths cannot lead out of the directory. Their owner can read all files. */
export function writeFiles(directory: string, { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>): void {
  for (const [at, content] of Object.entries(files)) {
    const file = path.join(directory, path.resolve('/', at))
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, content, { mode: (((Object.hasOwn(modes, at) ? modes[at] : undefined) ?? 0o644) & 0o777) | 0o400 })
  }
}
