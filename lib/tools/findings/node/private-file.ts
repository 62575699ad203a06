// Writes a file that only its owner can read.

import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { restrictToOwner } from '../../../runtime/platform/index.js'

/** Returns the reason if other users may be able to read the file. */
export function writePrivateFile(file: string, content: string | Uint8Array): string | undefined {
  fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  fs.rmSync(file, { force: true }) // An existing file would keep its mode, and a link would be followed.
  fs.writeFileSync(file, '', { mode: 0o600, flag: 'wx' })
  const reason = restrictToOwner(file)
  fs.writeFileSync(file, content)
  return reason
}
