// Tracks a shell's background jobs until the shell has waited for them.

import type { Process } from '../system/process.js'
import { ConditionVariable } from '../system/streams.js'

export interface Job {
  readonly number: number
  readonly process: Process
  /** The shell that started the job. */
  readonly owner: Process | undefined
  /**
   * The job's command text. It is undefined for a process substitution, which `wait` only waits for when given its PID.
   */
  readonly source: string | undefined
  isReported?: true
}

const endedJobsMax = 256 // The exit codes of older jobs are discarded, as POSIX allows.

export class JobTable {
  /** Notified when a job ends or a trapped signal arrives. */
  readonly changed = new ConditionVariable()
  /** The value of `$!`. */
  lastPid: number | undefined
  #jobs: Job[] = []

  add(process: Process, source: string | undefined): void {
    const ended = this.#jobs.filter(job => job.process.exitCode !== undefined)
    if (ended.length > endedJobsMax) this.#jobs = this.#jobs.filter(job => job !== ended[0])
    this.#jobs.push({ number: (this.list().at(-1)?.number ?? 0) + 1, process, owner: process.parent, source })
    this.lastPid = process.pid
    void process.exited.then(() => this.changed.notify())
  }

  /** Returns the jobs that are running or whose exit has not been reported yet. */
  list(): readonly Job[] {
    return this.#jobs.filter(({ source, isReported }) => source !== undefined && isReported === undefined)
  }

  /** Returns the processes of `<(...)` and `>(...)` that are still running. */
  substitutions(): readonly Process[] {
    return this.#jobs.flatMap(({ source, process }) =>
      source === undefined && process.exitCode === undefined ? [process] : []
    )
  }

  /** Finds a job by PID, or by a job spec such as `%1`, `%%`, `%+` or `%-`. */
  find(name: string): Job | undefined {
    if (!name.startsWith('%')) return this.#jobs.find(({ process }) => String(process.pid) === name)
    if (/^%[%+-]?$/.test(name)) return this.list().at(name === '%-' ? -2 : -1)
    return this.list().find(({ number }) => `%${number}` === name)
  }

  /** A subshell can list its parent's jobs, as in `kill $(jobs -p)`, but not wait for them. */
  copy(): JobTable {
    const jobs = new JobTable()
    jobs.#jobs = this.#jobs.map(job => ({ ...job }))
    jobs.lastPid = this.lastPid
    return jobs
  }
}
