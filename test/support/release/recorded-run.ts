// Runs the jobs that have not yet passed, and saves each result at once, so that a stopped run can be resumed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type Attempt, type Attempts, attemptsOn, formatSeconds, type Revision, resultOf } from './results.js'
import { type Job, runJobs } from './run-jobs.js'

interface RunOptions {
  /** Holds the results. Those of another version are discarded. */
  readonly file: string
  readonly version?: string
  readonly logFolder: string
  readonly print: (line: string) => void
  /** It is saved with each result. */
  readonly revision?: Revision
  /** Runs a job again if it has passed only on other revisions. */
  readonly repeatsOlder?: boolean
  /** Throws if a result would no longer describe the revision. */
  readonly checkSource?: () => void
}

function readAttempts({ file, version = '' }: RunOptions): Record<string, Attempt[]> {
  if (!fs.existsSync(file)) return {}
  const saved = JSON.parse(fs.readFileSync(file, 'utf8'))
  return saved.version === version ? saved.jobs : {}
}

/** Each attempt gets one line, and the jobs are sorted, so that a later run changes few lines. */
function writeAttempts({ file, version = '', logFolder }: RunOptions, attempts: Attempts): void {
  const jobs = Object.keys(attempts)
    .sort()
    .map(name => {
      const lines = attempts[name].map(attempt => JSON.stringify(attempt))
      return `    ${JSON.stringify(name)}: [${lines.join(',\n      ')}]`
    })
  const draft = path.join(logFolder, 'results.new')
  fs.writeFileSync(draft, `{\n  "version": "${version}",\n  "jobs": {\n${jobs.join(',\n')}\n  }\n}\n`)
  fs.renameSync(draft, file)
}

export async function runRecorded(jobs: readonly Job[], options: RunOptions): Promise<Attempts> {
  const { logFolder, print, revision, repeatsOlder, checkSource } = options
  fs.mkdirSync(logFolder, { recursive: true })
  const attempts = readAttempts(options)
  const counted = repeatsOlder ? attemptsOn(revision, attempts) : attempts
  const pending = jobs.filter(job => resultOf([job], counted) !== 'passed')
  let ended = jobs.length - pending.length
  if (jobs.length > 0) print(`Running ${pending.length} of ${jobs.length} jobs. The logs are in\n  ${logFolder}`)
  await runJobs(pending, logFolder, ({ name }, attempt) => {
    checkSource?.()
    attempts[name] = [...(attempts[name] ?? []), { ...attempt, revision, ended: new Date().toISOString() }]
    writeAttempts(options, attempts)
    print(`[${++ended}/${jobs.length}] ${attempt.result}: ${name} (${formatSeconds(attempt.seconds)})`)
  })
  return attempts
}
