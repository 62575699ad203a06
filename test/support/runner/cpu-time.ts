// Measures the CPU time of a process, with its threads and its descendants. Only Linux tells it.

import { readFileSync } from 'node:fs'

const ticksPerSecond = 100

/** Returns nothing if the process has ended, or the system has no such file. */
function readWords(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').split(') ').at(-1).match(/\S+/g) ?? []
  } catch {
    return []
  }
}

function ticksOf(pid: number | string): number {
  // These are utime, stime, cutime and cstime in proc_pid_stat(5). The last two count only children that have ended.
  const own = readWords(`/proc/${pid}/stat`).slice(11, 15).map(Number)
  const children = readWords(`/proc/${pid}/task/${pid}/children`).map(ticksOf)
  return [...own, ...children].reduce((sum, ticks) => sum + ticks, 0)
}

export const cpuSecondsOf = (pid: number): number | undefined => ticksOf(pid) / ticksPerSecond || undefined
