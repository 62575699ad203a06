// Runs jobs side by side. Many tests mostly wait, so another job starts whenever the processors have time to spare.
//
// Tests in real time give no verdict on a starved machine, so they never get all of it. Background jobs, which only
// compute, use the rest at the lowest priority.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { availableParallelism, cpus, setPriority } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Attempt, judge, type NamedJob } from './results.js'

/**
 * - A job in the `background` has no limits in real time, so its result does not depend on how fast it runs.
 * - A job that runs `alone` fills the machine or has short timeouts, so only background jobs run beside it.
 */
export type Lane = 'background' | 'alone'

export interface Job extends NamedJob {
  readonly command: readonly [string, ...string[]]
  readonly variables?: Readonly<Record<string, string>>
  /** A missing prerequisite, which keeps the job from starting. */
  readonly missing?: string | false
  readonly maySkip?: RegExp
  /** Without a lane, the job runs beside others. */
  readonly lane?: Lane
}

const hourMs = 3_600_000
/** A background job may get almost no processor time for as long as the others run. */
export const timeoutMsOf = ({ lane }: Pick<Job, 'lane'>): number => (lane === 'background' ? 3 : 1) * hourMs
/** Each running job has a slot, whose number it gets in TAP_JOB_ID. Background jobs have their own. */
const slots = Array.from({ length: Math.min(7, 3 * availableParallelism()) }, (_, slot) => slot)
const backgroundSlots = [7, 8]
const sampleMs = 5_000
const spareCoresMin = 0.9
const lowestPriority = 19
const stopGraceMs = 10_000
/** `npm run` sets these for its own user and folder. Jobs run npm as other users, and in other folders. */
const npmOwnSettings = /^npm_config_(cache|userconfig|globalconfig|\w*prefix|loglevel)$/

type Run = (job: Job, slot: number) => Promise<void>

export async function runJobs(
  jobs: readonly Job[],
  logFolder: string,
  onEnd: (job: Job, attempt: Attempt) => void
): Promise<void> {
  // The jobs share what they build from the source, such as the tarball. A later run may have another source.
  const sharedFolder = path.resolve(logFolder, 'shared')
  fs.rmSync(sharedFolder, { recursive: true, force: true })
  fs.mkdirSync(sharedFolder)
  const run: Run = async (job, slot) => onEnd(job, await runJob(job, slot, logFolder, sharedFolder))
  for (const job of jobs) if (job.missing) onEnd(job, { result: 'not run', seconds: 0, missing: [job.missing] })
  const runnable = jobs.filter(job => !job.missing)
  const { background = [], alone = [], shared = [] } = Object.groupBy(runnable, ({ lane }) => lane ?? 'shared')
  const backgroundQueue = background.values()
  const runBackground = async (slot: number): Promise<void> => {
    for (const job of backgroundQueue) await run(job, slot)
  }
  const runForeground = async (): Promise<void> => {
    await runSideBySide(shared, run)
    for (const job of alone) await run(job, 0)
  }
  await Promise.all([...backgroundSlots.map(runBackground), runForeground()])
}

async function runSideBySide(jobs: readonly Job[], run: Run): Promise<void> {
  const running = new Map<number, Promise<unknown>>()
  for (const job of jobs) {
    while (running.size > 0) {
      const spareCores = await measureSpareCores(Promise.all(running.values()))
      if (spareCores >= spareCoresMin && running.size < slots.length) break
    }
    const slot = slots.find(slot => !running.has(slot)) as number
    running.set(
      slot,
      run(job, slot).then(() => running.delete(slot))
    )
  }
  await Promise.all(running.values())
}

async function measureSpareCores(allEnded: Promise<unknown>): Promise<number> {
  const spareMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0)
  const before = spareMs()
  await Promise.race([sleep(sampleMs, undefined, { ref: false }), allEnded])
  return (spareMs() - before) / sampleMs
}

function lowerPriority(pid: number): void {
  setPriority(pid, lowestPriority)
  // Linux may divide the processors among sessions first. Such a session has a priority of its own.
  fs.writeFile(`/proc/${pid}/autogroup`, String(lowestPriority), () => {})
}

/** tap handles SIGTERM, so a busy test outlives it. This process is exiting, so another one has to wait. */
function killGroupLater(pid: number): void {
  spawn(process.execPath, ['-e', `setTimeout(() => process.kill(-${pid}, 'SIGKILL'), ${stopGraceMs})`], {
    stdio: 'ignore',
    detached: true
  })
}

let endedChildrenTicks = 0

/** Returns the CPU time of the processes that have ended since the last call. It omits those that a job detached. */
function takeCpuSeconds(): number | undefined {
  if (process.platform !== 'linux') return undefined
  // These are cutime and cstime in proc_pid_stat(5), in hundredths of a second.
  const [userTicks, systemTicks] = fs.readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1).split(' ').slice(13)
  const ticks = Number(userTicks) + Number(systemTicks) - endedChildrenTicks
  endedChildrenTicks += ticks
  return Math.round(ticks / 100)
}

async function runJob(job: Job, slot: number, logFolder: string, sharedFolder: string): Promise<Attempt> {
  const { name, command, variables, maySkip } = job
  const log = path.join(logFolder, `${name.replace(/\W+/g, '-')}.${Date.now().toString(36)}.log`)
  const output = fs.openSync(log, 'a')
  const startedMs = performance.now()
  const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !npmOwnSettings.test(name)))
  const env = { ...inherited, TAP_JOB_ID: String(slot), TEST_RUN_FOLDER: sharedFolder, ...variables }
  const child = spawn(command[0], command.slice(1), { env, stdio: ['ignore', output, output], detached: true })
  if (job.lane === 'background') lowerPriority(child.pid as number)
  const endGroup = (signal: NodeJS.Signals): void => {
    try {
      process.kill(-(child.pid as number), signal)
    } catch {
      child.kill(signal) // The group has ended, or the system has no process groups.
    }
  }
  const stop = (): void => {
    endGroup('SIGTERM')
    killGroupLater(child.pid as number)
  }
  process.once('exit', stop)
  const timer = setTimeout(() => {
    fs.writeSync(output, `The job was killed after ${timeoutMsOf(job) / 60_000} minutes.\n`)
    endGroup('SIGKILL')
  }, timeoutMsOf(job))
  const [code] = await once(child, 'exit')
  clearTimeout(timer)
  process.off('exit', stop)
  endGroup('SIGTERM')
  fs.closeSync(output)
  const verdict = judge(code, fs.readFileSync(log, 'utf8'), maySkip)
  return {
    ...verdict,
    seconds: Math.round((performance.now() - startedMs) / 1000),
    cpuSeconds: takeCpuSeconds(),
    log: verdict.result === 'failed' ? log : undefined
  }
}
