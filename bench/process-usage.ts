// Reads the CPU time and the memory use of processes from /proc.

import * as fs from 'node:fs'

const clockTicksPerSecond = 100 // This is USER_HZ, the unit in which Linux reports CPU time to user space.

/** Returns the CPU time of all threads since the process started, or NaN if the system does not report it. */
export function processCpuMs(pid: number): number {
  try {
    const fields = fs.readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? []
    return ((Number(fields[11]) + Number(fields[12])) / clockTicksPerSecond) * 1e3
  } catch {
    return Number.NaN
  }
}

/** Total CPU time of the process's threads with this name. Linux keeps 15 characters of a name. */
export function threadCpuMs(pid: number, name: string): number {
  const read = (thread: string, file: string): string => fs.readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8')
  const threads = fs
    .readdirSync(`/proc/${pid}/task`)
    .filter(thread => read(thread, 'comm').trim() === name.slice(0, 15))
  if (threads.length === 0) throw new Error(`process ${pid} has no thread ${name}`)
  return threads.reduce((sum, thread) => sum + Number.parseInt(read(thread, 'schedstat'), 10) / 1e6, 0)
}

/** Returns how long the host of this virtual machine has kept its first `cores` cores from running. */
export function stolenMs(cores: number): number {
  const rows = fs
    .readFileSync('/proc/stat', 'utf8')
    .split('\n')
    .slice(1, 1 + cores)
  return (rows.reduce((sum, row) => sum + Number(row.split(' ')[8]), 0) / clockTicksPerSecond) * 1e3
}

export const residentBytes = (pid: number): number => statusBytes(pid, 'VmRSS')

/** Returns the peak resident memory since the process started. */
export const peakResidentBytes = (pid: number): number => statusBytes(pid, 'VmHWM')

function statusBytes(pid: number, field: string): number {
  const kibibytes = new RegExp(`${field}:\\s+(\\d+) kB`).exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
  return Number(kibibytes) * 1024
}

/** Returns the proportional set size of the given processes and all their descendants, grouped by program name. */
export function pssBytesByProgram(...roots: number[]): ReadonlyMap<string, number> {
  const read = (pid: string, file: string): string => {
    try {
      return fs.readFileSync(`/proc/${pid}/${file}`, 'utf8')
    } catch {
      return '' // The process has exited.
    }
  }
  const all = fs.readdirSync('/proc').filter(name => /^\d+$/.test(name))
  const parents = new Map(all.map(pid => [pid, /^PPid:\s+(\d+)/m.exec(read(pid, 'status'))?.[1]]))
  const processTree = roots.map(String)
  const bytes = new Map<string, number>()
  for (const pid of processTree) {
    processTree.push(...all.filter(other => parents.get(other) === pid))
    const kibibytes = /^Pss:\s+(\d+) kB/m.exec(read(pid, 'smaps_rollup'))?.[1]
    const program = read(pid, 'comm').trim()
    if (kibibytes !== undefined) bytes.set(program, (bytes.get(program) ?? 0) + Number(kibibytes) * 1024)
  }
  return bytes
}
