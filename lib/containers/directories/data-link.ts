// Publishes new content in a projected volume's directory, as upstream does (pkg/volume/util/atomic_writer.go):
//
//   ..2026_01_02_15_04_05.123456789/key     one directory for each version of the content
//   ..data -> ..2026_01_02_15_04_05.123456789
//   key -> ..data/key
//
// One rename replaces `..data`, so a reader sees either the old files or the new ones. Unrelated entries, such as mount points, stay.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { unless } from './handle.js'

const dataLink = '..data'

/** `fresh` names the subdirectory with the new content. */
export function switchDataLink(directory: string, fresh: string): void {
  const at = (name: string): string => path.join(directory, name)
  fs.symlinkSync(fresh, at('..data_tmp'))
  fs.renameSync(at('..data_tmp'), at(dataLink))
  const shown = new Set(fs.readdirSync(at(fresh)))
  for (const name of shown) unless(['EEXIST'], () => fs.symlinkSync(`${dataLink}/${name}`, at(name)))
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const { name } = entry
    const isStaleLink = entry.isSymbolicLink() && !shown.has(name) && fs.readlinkSync(at(name)) === `${dataLink}/${name}`
    if (isStaleLink) fs.unlinkSync(at(name))
    else if (name.startsWith('..') && name !== dataLink && name !== fresh) fs.rmSync(at(name), { recursive: true })
  }
}
