// Reads process information from /proc (proc(5)). Its main use is to measure and freeze containers when cgroups cannot
// do so.

import * as fs from 'node:fs'
import { parseCounter } from './limits.js'

export interface Usage {
  readonly cpuSeconds: number // The total CPU time since the container started.
  readonly memoryBytes: number
}

const ticksPerSecond = 100 // This is the kernel's USER_HZ.

/** Returns '' if the file cannot be read, because processes and cgroups can disappear at any time. */
export const readFileOrEmpty = (file: string): string => orEmpty(() => fs.readFileSync(file, 'utf8'))

function orEmpty(read: () => string): string {
  try {
    return read()
  } catch {
    return ''
  }
}

export const pidsIn = (proc: string): number[] => fs.readdirSync(proc).map(Number).filter(Number.isInteger)

/**
 * Returns the fields of /proc/PID/stat, starting with the third. The second is the command name, which may contain any
 * character.
 */
function statOf(proc: string, pid: number): readonly number[] {
  const text = readFileOrEmpty(`${proc}/${pid}/stat`)
  return text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number)
}

/** Returns the parent's PID, or 0 if the process is gone. */
export const parentOf = (proc: string, pid: number): number => statOf(proc, pid)[1] ?? 0

/** Whether a process that was sent SIGSTOP runs no more code. One in an uninterruptible wait stops when it wakes. */
export const isStopped = (proc: string, pid: number): boolean =>
  !/^State:\s+[RS]/m.test(readFileOrEmpty(`${proc}/${pid}/status`))

/** Returns a process and all its descendants. */
export const descendantsOf = (pid: number): ReadonlySet<number> => withDescendants('/proc', [pid])

function withDescendants(proc: string, pids: readonly number[]): ReadonlySet<number> {
  const parents = pidsIn(proc).map(other => [other, parentOf(proc, other)] as const)
  const found = new Set(pids)
  for (const ancestor of found) for (const [other, parent] of parents) if (parent === ancestor) found.add(other)
  return found
}

function inMountNamespaceOf(proc: string, pid: number): number[] {
  const namespaceOf = (other: number): string => orEmpty(() => fs.readlinkSync(`${proc}/${other}/ns/mnt`))
  const namespace = namespaceOf(pid)
  return namespace === '' ? [] : pidsIn(proc).filter(other => namespaceOf(other) === namespace)
}

/**
 * The processes of the container whose first process is `pid`, including those of `kubectl exec`, in ascending order.
 */
export const processesOfContainer = (proc: string, pid: number): number[] =>
  [...withDescendants(proc, [pid, ...inMountNamespaceOf(proc, pid)])].sort((a, b) => a - b)

/**
 * Sums the usage of all processes in the mount namespace of `pid`, which includes those of `kubectl exec`. Shared pages
 * are counted proportionally. Exited processes count if one of these processes has waited for them.
 */
export function usageOfProcesses(proc: string, pid: number): Usage {
  let [ticks, kibibytes] = [0, 0]
  for (const member of inMountNamespaceOf(proc, pid)) {
    // These fields are utime, stime, cutime and cstime.
    for (const spent of statOf(proc, member).slice(11, 15)) ticks += spent
    kibibytes += parseCounter(readFileOrEmpty(`${proc}/${member}/smaps_rollup`), 'Pss:')
  }
  return { cpuSeconds: ticks / ticksPerSecond, memoryBytes: kibibytes * 1024 }
}
