// Creates a folder in the user's cache. It is named after a hash and never changes, so concurrent processes create
// identical copies.

import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { cacheFolder, makeCacheFolder } from '../runtime/platform/index.js'

/**
 * `key` is everything that the files depend on. `filesIn` gets the folder's path, and returns the text of each file by
 * its name.
 */
export function ensureCachedFolder(
  name: string,
  key: unknown,
  filesIn: (folder: string) => Readonly<Record<string, string>>
): string {
  const digest = createHash('sha256').update(JSON.stringify(key)).digest('hex').slice(0, 12)
  const parent = cacheFolder()
  const folder = path.join(parent, `${name}-${digest}`)
  if (fs.existsSync(folder)) return folder
  makeCacheFolder()
  const tempFolder = fs.mkdtempSync(`${folder}-`)
  for (const [file, text] of Object.entries(filesIn(folder)))
    fs.writeFileSync(path.join(tempFolder, file), text, { mode: 0o755 })
  try {
    fs.renameSync(tempFolder, folder)
  } catch (error) {
    fs.rmSync(tempFolder, { recursive: true, force: true })
    if (!fs.existsSync(folder)) throw error // If the folder exists, another process has just created it.
  }
  return folder
}
