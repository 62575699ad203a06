// Publishes new content in a projected volume's directory, as upstream does (pkg/volume/util/atomic_writer.go):
//
//   ..2026_01_02_15_04_05.123456789/key     one directory for each version of the content
//   ..data -> ..2026_01_02_15_04_05.123456789
//   key -> ..data/key
//
// One rename replaces `..data`, so a reader sees either the old files or the new ones. Unrelated entries, such as mount
// points, stay.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { ignoreErrors } from './descriptor-based-file-handle.js'

const dataLink = '..data'

/** `newVersion` names the subdirectory with the new content. */
export function switchDataLink(directory: string, newVersion: string): void {
  const pathTo = (name: string): string => path.join(directory, name)
  fs.symlinkSync(newVersion, pathTo('..data_tmp'))
  fs.renameSync(pathTo('..data_tmp'), pathTo(dataLink))
  const visibleNames = new Set(fs.readdirSync(pathTo(newVersion)))
  for (const name of visibleNames) ignoreErrors(['EEXIST'], () => fs.symlinkSync(`${dataLink}/${name}`, pathTo(name)))
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const { name } = entry
    const isStaleLink =
      entry.isSymbolicLink() && !visibleNames.has(name) && fs.readlinkSync(pathTo(name)) === `${dataLink}/${name}`
    if (isStaleLink) fs.unlinkSync(pathTo(name))
    else if (name.startsWith('..') && name !== dataLink && name !== newVersion)
      fs.rmSync(pathTo(name), { recursive: true })
  }
}
