// Measures the disk usage of a folder. It tolerates files that a cluster creates and deletes during the measurement.

import * as fs from 'node:fs'
import * as path from 'node:path'

/** Counts blocks, as `du` does, so that empty folders count too. */
export function diskUsageBytes(file: string): number {
  try {
    const stat = fs.lstatSync(file)
    const names = stat.isDirectory() ? fs.readdirSync(file) : []
    return names.reduce((bytes, name) => bytes + diskUsageBytes(path.join(file, name)), stat.blocks * 512)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
    throw error
  }
}
