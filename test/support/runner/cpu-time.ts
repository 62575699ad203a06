// Measures the CPU time of a process, with its threads and the children that it has waited for. Only Linux tells it.

import { existsSync, readFileSync } from 'node:fs'

const ticksPerSecond = 100

/** The process must be a child of this one, so that its file stays until the event loop has seen it exit. */
export function cpuSecondsOf(pid: number): number | undefined {
  const file = `/proc/${pid}/stat`
  if (!existsSync(file)) return undefined
  const fieldsAfterName = readFileSync(file, 'utf8').split(') ').at(-1).split(' ')
  // These are utime, stime, cutime and cstime in proc_pid_stat(5).
  const ticks = fieldsAfterName.slice(11, 15).map(Number)
  return ticks.reduce((sum, count) => sum + count) / ticksPerSecond
}
