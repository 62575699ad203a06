// Writes the files for a failing seed: its result with the injected faults, and the history that clients saw.

import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { replayCommandOf, type SeedResponse, type SimCase } from '../workloads/index.js'
import { historyFiles } from './history-files.js'

/** Writes the result and history files, and returns their paths. */
export function writeFailureFiles(directory: string, failing: SimCase, seedResult: SeedResponse): string[] {
  mkdirSync(directory, { recursive: true })
  const title = replayCommandOf(failing)
  const { history, api, leases, auth, isQuiet, compactsByItself, ...result } = seedResult
  const files: [string, string][] = [['.json', `${JSON.stringify({ command: title, ...result }, null, 2)}\n`]]
  files.push(...historyFiles({ ...seedResult, title }))
  return files.map(([extension, text]) => {
    const name = path.join(directory, `kabuki-${failing.workload}-${failing.seed}${extension}`)
    writeFileSync(name, text)
    return name
  })
}
