// Runs jobs side by side. Many tests mostly wait, so another job starts whenever the processors have time to spare.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Attempt, judge, type NamedJob } from './results.js'

export interface Job extends NamedJob {
  readonly command: readonly [string, ...string[]]
  readonly variables?: Readonly<Record<string, string>>
  /** A missing prerequisite, which keeps the job from starting. */
  readonly missing?: string | false
  readonly maySkip?: RegExp
  /** The job fills the machine by itself. */
  readonly runsAlone?: boolean
}

export const jobTimeoutMs = 3_600_000
/** Each running job gets one of nine port ranges (e2e/cli-cluster-harness.ts). */
const slots = Array.from({ length: Math.min(9, 3 * availableParallelism()) }, (_, slot) => slot)
const sampleMs = 4_000
const idleCoresMin = 0.5

export async function runJobs(jobs: readonly Job[], logFolder: string, onEnd: (job: Job, attempt: Attempt) => void): Promise<void> {
  const running = new Map<number, Promise<void>>()
  for (const job of jobs) {
    if (job.missing) {
      onEnd(job, { result: 'not run', seconds: 0, missing: [job.missing] })
      continue
    }
    if (job.runsAlone) await Promise.all(running.values())
    while (running.size > 0) {
      const idleCores = await measureIdleCores(Promise.all(running.values()))
      if (idleCores >= idleCoresMin && running.size < slots.length) break
    }
    const slot = slots.find(slot => !running.has(slot)) as number
    const ended = runJob(job, slot, logFolder).then(attempt => {
      running.delete(slot)
      onEnd(job, attempt)
    })
    running.set(slot, ended)
    if (job.runsAlone) await ended
  }
  await Promise.all(running.values())
}

async function measureIdleCores(allEnded: Promise<unknown>): Promise<number> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const before = idleMs()
  await Promise.race([sleep(sampleMs, undefined, { ref: false }), allEnded])
  return (idleMs() - before) / sampleMs
}

async function runJob({ name, command: [file, ...args], variables, maySkip }: Job, slot: number, logFolder: string): Promise<Attempt> {
  const log = path.join(logFolder, `${name.replace(/\W+/g, '-')}.${Date.now().toString(36)}.log`)
  const output = fs.openSync(log, 'a')
  const startedMs = performance.now()
  const env = { ...process.env, TAP_JOB_ID: String(slot), ...variables }
  const child = spawn(file, args, { env, stdio: ['ignore', output, output], detached: true })
  const endGroup = (signal: NodeJS.Signals): void => {
    try {
      process.kill(-(child.pid as number), signal)
    } catch {
      child.kill(signal) // The group has ended, or the system has no process groups.
    }
  }
  const stop = (): void => endGroup('SIGTERM')
  process.once('exit', stop)
  const timer = setTimeout(() => {
    fs.writeSync(output, `The job was killed after ${jobTimeoutMs / 60_000} minutes.\n`)
    endGroup('SIGKILL')
  }, jobTimeoutMs)
  const [code] = await once(child, 'exit')
  clearTimeout(timer)
  process.off('exit', stop)
  stop()
  fs.closeSync(output)
  return { ...judge(code, fs.readFileSync(log, 'utf8'), maySkip), seconds: Math.round((performance.now() - startedMs) / 1000), log }
}
