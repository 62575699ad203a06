// Writes the files for a failing seed: its result with the injected faults, and the history that clients saw.

import * as path from 'node:path'
import { makeStateFolder, writePrivateOutput } from '../../../runtime/platform/index.js'
import { replayCommandOf, type SeedResponse, type SimCase } from '../workloads/index.js'
import { historyFiles } from './history-files.js'

/** Writes the result and history files, and returns their paths. */
export function writeFailureFiles(directory: string, failing: SimCase, seedResult: SeedResponse): string[] {
  makeStateFolder(directory)
  const title = replayCommandOf(failing)
  const { history, api, leases, auth, isQuiet, compactsByItself, ...result } = seedResult
  const files: [string, string][] = [['.json', `${JSON.stringify({ command: title, ...result }, null, 2)}\n`]]
  files.push(...historyFiles({ ...seedResult, title }))
  return files.map(([extension, text]) => {
    const name = path.join(directory, `kabuki-${failing.workload}-${failing.seed}${extension}`)
    writePrivateOutput(name, text)
    return name
  })
}
