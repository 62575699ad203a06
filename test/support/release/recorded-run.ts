// Runs the jobs that have not yet passed, and saves each result at once, so that a stopped run can be resumed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type Attempt, type Attempts, attemptsOn, formatSeconds, type Revision, resultOf } from './results.js'
import { type Job, runJobs } from './run-jobs.js'

interface RunOptions {
  /** Holds the results and the logs. */
  readonly folder: string
  readonly print: (line: string) => void
  /** It is saved with each result. */
  readonly revision?: Revision
  /** Runs a job again if it has passed only on other revisions. */
  readonly repeatsOlder?: boolean
  /** Throws if a result would no longer describe the revision. */
  readonly checkSource?: () => void
}

export async function runRecorded(jobs: readonly Job[], options: RunOptions): Promise<Attempts> {
  const { folder, print, revision, repeatsOlder, checkSource } = options
  fs.mkdirSync(folder, { recursive: true })
  const file = path.join(folder, 'results.json')
  const attempts: Record<string, Attempt[]> = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : {}
  const counted = repeatsOlder ? attemptsOn(revision, attempts) : attempts
  const pending = jobs.filter(job => resultOf([job], counted) !== 'passed')
  let ended = jobs.length - pending.length
  if (jobs.length > 0) print(`Running ${pending.length} of ${jobs.length} jobs. The logs are in\n  ${folder}`)
  await runJobs(pending, folder, ({ name }, attempt) => {
    checkSource?.()
    attempts[name] = [...(attempts[name] ?? []), { ...attempt, revision, endedMs: Date.now() }]
    fs.writeFileSync(`${file}.new`, JSON.stringify(attempts))
    fs.renameSync(`${file}.new`, file)
    print(`[${++ended}/${jobs.length}] ${attempt.result}: ${name} (${formatSeconds(attempt.seconds)})`)
  })
  return attempts
}
