// Decides how many scenarios run on threads at once.

import { availableParallelism, freemem } from 'node:os'
import { hasSpareCores } from '../../../runtime/platform/index.js'
import type { ScenarioSettings } from '../scenarios/index.js'

/** `min` jobs always run. More start, up to `max`, while the cores have time to spare. */
export type JobLimit = Readonly<Record<'min' | 'max', number>>

/** This many scenarios take long. The others fit in after them. */
const standInJobsMax = 5
const jobsPerCoreMax = 3
const clusterBytes = 500 << 20

/**
 * Stand-ins mostly wait, so memory is their limit. Real programs may need a core for each cluster, or only wait for
 * leases.
 */
export function defaultJobLimit({ runtime }: ScenarioSettings): JobLimit {
  const freeBytes = Math.min(freemem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  const fit = (jobs: number): number =>
    Math.max(1, Math.floor(Math.min(jobs, freeBytes / clusterBytes / (runtime === 'runc' ? 4 : 1))))
  if (runtime !== 'runc') return { min: fit(standInJobsMax), max: fit(standInJobsMax) }
  return { min: fit(availableParallelism()), max: fit(jobsPerCoreMax * availableParallelism()) }
}

/** Starts the jobs in their order, and waits for all. A job must not reject. */
export async function runJobs(
  jobs: readonly (() => Promise<void>)[],
  { min, max }: JobLimit,
  isIdle = hasSpareCores
): Promise<void> {
  const running = new Set<Promise<void>>()
  for (const job of jobs) {
    while (running.size >= min) if (await Promise.race([...running, ...(running.size < max ? [isIdle()] : [])])) break
    const started: Promise<void> = job().finally(() => running.delete(started))
    running.add(started)
  }
  await Promise.all(running)
}
