// Runs the jobs that have not yet passed, and saves each result at once, so that a stopped run can be resumed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type Attempt, type Attempts, formatSeconds, resultOf } from './results.js'
import { type Job, runJobs } from './run-jobs.js'

interface RunOptions {
  /** Holds the results and the logs. */
  readonly folder: string
  readonly print: (line: string) => void
  /** Throws if a result would no longer describe the folder's source. */
  readonly checkSource?: () => void
}

export async function runRecorded(jobs: readonly Job[], { folder, print, checkSource }: RunOptions): Promise<Attempts> {
  fs.mkdirSync(folder, { recursive: true })
  const file = path.join(folder, 'results.json')
  const attempts: Record<string, Attempt[]> = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : {}
  const pending = jobs.filter(job => resultOf([job], attempts) !== 'passed')
  let ended = jobs.length - pending.length
  if (jobs.length > 0) print(`Running ${pending.length} of ${jobs.length} jobs. The logs are in\n  ${folder}`)
  await runJobs(pending, folder, ({ name }, attempt) => {
    checkSource?.()
    attempts[name] = [...(attempts[name] ?? []), attempt]
    fs.writeFileSync(`${file}.new`, JSON.stringify(attempts))
    fs.renameSync(`${file}.new`, file)
    print(`[${++ended}/${jobs.length}] ${attempt.result}: ${name} (${formatSeconds(attempt.seconds)})`)
  })
  return attempts
}
