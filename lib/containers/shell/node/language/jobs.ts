// Jobs: the children that a shell has started in the background, until it has waited for them.

import type { Process } from '../system/process.js'
import { Condition } from '../system/streams.js'

export interface Job {
  readonly number: number
  readonly process: Process
  /** The shell that started it. */
  readonly owner: Process | undefined
  /** Undefined: it is the command of a `<(...)`, which `wait` waits for only by its id. */
  readonly source: string | undefined
  isReported?: true
}

const endedJobsMax = 256 // The codes of older ones are forgotten, as POSIX allows.

export class Jobs {
  /** Notified when a job ends, or a signal comes that has a trap. */
  readonly changed = new Condition()
  /** `$!` */
  lastPid: number | undefined
  #jobs: Job[] = []

  add(process: Process, source: string | undefined): void {
    const ended = this.#jobs.filter(job => job.process.exitCode !== undefined)
    if (ended.length > endedJobsMax) this.#jobs = this.#jobs.filter(job => job !== ended[0])
    this.#jobs.push({ number: (this.listed().at(-1)?.number ?? 0) + 1, process, owner: process.parent, source })
    this.lastPid = process.pid
    void process.exited.then(() => this.changed.notify())
  }

  /** Those that nobody has been told the end of. */
  listed(): readonly Job[] {
    return this.#jobs.filter(({ source, isReported }) => source !== undefined && isReported === undefined)
  }

  /** The commands of `<(...)` and `>(...)` that still run. */
  substitutions(): readonly Process[] {
    return this.#jobs.flatMap(({ source, process }) => (source === undefined && process.exitCode === undefined ? [process] : []))
  }

  /** By a process id, or by `%1`, `%%`, `%+` or `%-`. */
  find(name: string): Job | undefined {
    if (!name.startsWith('%')) return this.#jobs.find(({ process }) => String(process.pid) === name)
    if (/^%[%+-]?$/.test(name)) return this.listed().at(name === '%-' ? -2 : -1)
    return this.listed().find(({ number }) => `%${number}` === name)
  }

  /** A subshell can list its parent's jobs, as in `kill $(jobs -p)`, but not wait for them. */
  copy(): Jobs {
    const jobs = new Jobs()
    jobs.#jobs = this.#jobs.map(job => ({ ...job }))
    jobs.lastPid = this.lastPid
    return jobs
  }
}
