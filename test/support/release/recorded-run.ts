// Runs the jobs that are still open, and saves each result at once, so that a stopped run can continue.
//
// A job gets one try on each revision, so no repeat turns a failure into a pass.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type Attempt, type Attempts, formatSeconds } from './results.js'
import { type Job, runJobs } from './run-jobs.js'

interface RunOptions {
  /** Holds the logs and `results.json`. */
  readonly folder: string
  readonly print: (line: string) => void
  /** It is saved with each result. */
  readonly revision?: string
  /** Runs a job again if it has passed on another revision. */
  readonly repeatsOlder?: boolean
  /** Throws if a result would no longer describe the revision. */
  readonly checkSource?: () => void
}

function isOpen(last: Attempt | undefined, { revision, repeatsOlder = false }: RunOptions): boolean {
  if (last === undefined || last.result === 'not run') return true
  if (last.revision === revision) return false
  return last.result === 'failed' || repeatsOlder
}

export async function runRecorded(jobs: readonly Job[], options: RunOptions): Promise<Attempts> {
  const { folder, print, revision, checkSource } = options
  const file = path.join(folder, 'results.json')
  fs.mkdirSync(folder, { recursive: true })
  const attempts: Record<string, Attempt[]> = fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : {}
  const open = jobs.filter(({ name }) => isOpen(attempts[name]?.at(-1), options))
  if (open.length === 0) return attempts
  print(`Running ${open.length} of ${jobs.length} jobs. The logs are in\n  ${folder}`)
  let ended = jobs.length - open.length
  await runJobs(open, folder, ({ name }, attempt) => {
    checkSource?.()
    attempts[name] ??= []
    attempts[name].push({ ...attempt, revision, ended: new Date().toISOString() })
    fs.writeFileSync(`${file}.new`, JSON.stringify(attempts, null, 2))
    fs.renameSync(`${file}.new`, file)
    print(`[${++ended}/${jobs.length}] ${attempt.result}: ${name} (${formatSeconds(attempt.seconds)})`)
  })
  return attempts
}
