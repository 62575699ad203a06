// Writes the files for a failing seed: its result with the injected faults, and the history that clients saw.

import { mkdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { type Case, commandOf, type SeedAnswer } from '../workloads/index.js'
import { historyFiles } from './history-files.js'

/** Writes the result and history files, and returns their paths. */
export function writeFailure(directory: string, failing: Case, answer: SeedAnswer): string[] {
  mkdirSync(directory, { recursive: true })
  const title = commandOf(failing)
  const { history, api, leases, auth, isQuiet, compactsByItself, ...result } = answer
  const files: [string, string][] = [['.json', `${JSON.stringify({ command: title, ...result }, null, 2)}\n`]]
  files.push(...historyFiles({ ...answer, title }))
  return files.map(([ending, text]) => {
    const name = path.join(directory, `kabuki-${failing.workload}-${failing.seed}${ending}`)
    writeFileSync(name, text)
    return name
  })
}
