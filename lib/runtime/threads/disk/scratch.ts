// Scratch: the folder of a data directory for files that ports need only while the cluster runs, such as the mounts of modules.
//
// It is not in the system's temporary directory, which other users share. Threads are ended without a chance to tidy up, so whoever
// holds the data directory removes the folder, at the start and at the end.

import * as fs from 'node:fs'
import * as path from 'node:path'

export const scratchIn = (dataDir: string): string => path.join(dataDir, 'scratch.tmp')

export const removeScratch = (dataDir: string): void => fs.rmSync(scratchIn(dataDir), { recursive: true, force: true, maxRetries: 3 })
