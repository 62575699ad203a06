// Folder size: what the files below a folder take, while a cluster creates and deletes them.

import * as fs from 'node:fs'
import * as path from 'node:path'

/** Counts blocks, as `du` does, so that empty folders count too. */
export function bytesBelow(file: string): number {
  try {
    const stat = fs.lstatSync(file)
    const names = stat.isDirectory() ? fs.readdirSync(file) : []
    return names.reduce((bytes, name) => bytes + bytesBelow(path.join(file, name)), stat.blocks * 512)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
    throw error
  }
}
