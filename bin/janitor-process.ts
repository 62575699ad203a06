// Makes a killed cluster's data directory removable by its user (lib/hosts/threads/namespaces/janitor.ts).

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { makeDirectoriesRemovable } from '../lib/hosts/threads/namespaces/index.js'

const dataDir = process.argv[2] as string
const passesMax = 20
const pauseMs = 100

// Containers may write until they die. So there are at least two passes, and the loop ends after a pass that finds
// nothing to fix, or after `passesMax` passes.
for (let pass = 0; pass < passesMax && existsSync(dataDir) && (makeDirectoriesRemovable(dataDir) || pass === 0); pass++)
  await sleep(pauseMs)
