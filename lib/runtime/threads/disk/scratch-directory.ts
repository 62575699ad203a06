// The scratch folder in the data directory holds files that I/O ports need only while the cluster runs, such as the
// mounts of modules.
//
// The operating system's temporary directory is not used, because other users share it. Threads are terminated without
// a chance to clean up, so the process that owns the data directory removes the folder at startup and at shutdown.

import * as fs from 'node:fs'
import * as path from 'node:path'

export const scratchDirOf = (dataDir: string): string => path.join(dataDir, 'scratch.tmp')

export const removeScratch = (dataDir: string): void =>
  fs.rmSync(scratchDirOf(dataDir), { recursive: true, force: true, maxRetries: 3 })
