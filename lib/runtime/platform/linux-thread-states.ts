// Checks whether any thread of a process group is runnable, by reading Linux's /proc.

import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs'

interface Stat {
  readonly name: string
  readonly state: string
  readonly group: number
}

export class ProcessGroups {
  /** Caches the process group of each process on the machine. */
  #groups = new Map<string, number | undefined>()
  #listedVersion: string | undefined
  /**
   * For each group leader, the thread that was runnable at the last check. It most likely still is, so we try it first.
   */
  readonly #lastRunnable = new Map<number, string>()

  /** `leader` is the pid of the group's leader. */
  isRunnable(leader: number): boolean {
    const last = this.#lastRunnable.get(leader)
    if (last !== undefined && isRunnable(last)) return true
    this.#lastRunnable.delete(leader)
    for (const pid of this.#members(leader)) {
      const thread = namesIn(`/proc/${pid}/task`)
        .map(task => `/proc/${pid}/task/${task}`)
        .find(isRunnable)
      if (thread === undefined) continue
      this.#lastRunnable.set(leader, thread)
      return true
    }
    return false
  }

  *#members(leader: number): Generator<string> {
    yield String(leader)
    this.#listProcesses()
    for (const [pid, group] of this.#groups) if (group === leader && pid !== String(leader)) yield pid
  }

  #listProcesses(): void {
    const version = processListVersion()
    if (version !== undefined && version === this.#listedVersion) return
    this.#listedVersion = version
    const cached = this.#groups
    const pids = namesIn('/proc').filter(name => /^\d/.test(name))
    this.#groups = new Map(pids.map(pid => [pid, cached.get(pid) ?? statOf(`/proc/${pid}`)?.group]))
    for (const pid of this.#lastRunnable.keys()) if (!this.#groups.has(String(pid))) this.#lastRunnable.delete(pid)
  }
}

/**
 * Returns a text that changes whenever a process starts, which is far cheaper than listing /proc. Some kernels cannot
 * provide it. A pid is allocated before its process is listed, so the text also has the link count, which counts
 * processes.
 */
function processListVersion(): string | undefined {
  try {
    return `${readStart('/proc/sys/kernel/ns_last_pid')} ${statSync('/proc').nlink}`
  } catch {
    return undefined
  }
}

/** A relay takes this title while it waits for a response. It then counts as runnable, without using a CPU. */
export const busyProcessTitle = 'kabuki-waiting'

/** State R means running or waiting for a CPU, and state D means waiting for disk I/O. */
export function isRunnable(thread: string): boolean {
  const { state, name } = statOf(thread) ?? {}
  return state === 'R' || state === 'D' || (state === 'S' && name === busyProcessTitle && isMainThread(thread))
}

/** Other threads keep the title that the process had when they started. */
const isMainThread = (thread: string): boolean => /^\/proc\/(\d+)(\/task\/\1)?$/.test(thread)

/**
 * Returns undefined if the process has exited. The command name before these fields may contain spaces and parentheses
 * (see proc_pid_stat(5)).
 */
function statOf(folder: string): Stat | undefined {
  try {
    const text = readStart(`${folder}/stat`)
    const [state = '', , group] = text.slice(text.lastIndexOf(')') + 2).split(' ', 3)
    return { name: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')), state, group: Number(group) }
  } catch {
    return undefined
  }
}

/** The fields that we need come first, after a name of at most 64 bytes. */
const startBuffer = Buffer.allocUnsafe(128)

/** Needs half the system calls of `readFileSync`, which matters because every thread of a program is polled. */
function readStart(file: string): string {
  const descriptor = openSync(file, 'r')
  try {
    return startBuffer.toString('latin1', 0, readSync(descriptor, startBuffer))
  } finally {
    closeSync(descriptor)
  }
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}
