// Writes the files of a ConfigMap, Secret or token to a host directory. An update appears atomically, as it does in a pod.

import fs from 'node:fs'
import * as path from 'node:path'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { switchDataLink } from '../../directories/index.js'

export function writeProjected(directory: string, { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>): void {
  fs.mkdirSync(directory, { recursive: true })
  const data = fs.mkdtempSync(`${directory}/..`)
  writeFiles(data, { files, modes })
  switchDataLink(directory, path.basename(data))
}

/** Writes files into a directory. No path can escape it, and every file is readable by its owner. */
export function writeFiles(directory: string, { files, modes = {} }: Pick<VolumeFiles, 'files' | 'modes'>): void {
  for (const [relativePath, content] of Object.entries(files)) {
    const file = path.join(directory, path.resolve('/', relativePath))
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, content, {
      mode: (((Object.hasOwn(modes, relativePath) ? modes[relativePath] : undefined) ?? 0o644) & 0o777) | 0o400
    })
  }
}
