// Checks whether any thread of a process group is runnable: on a busy machine, a silent program may just be waiting for a CPU. This works
// only on Linux. Elsewhere no group is ever reported as runnable.

import { readdirSync, readFileSync } from 'node:fs'

interface Stat {
  readonly state: string
  readonly group: number
}

export class ProcessGroups {
  /** The group of each process of the machine, read once. */
  #groups = new Map<string, number | undefined>()
  /** By leader: the thread that was runnable at the last look, and most likely still is. */
  readonly #likeliest = new Map<number, string>()

  /** `leader`: the pid of the process that leads the group. */
  isRunnable(leader: number): boolean {
    const last = this.#likeliest.get(leader)
    if (last !== undefined && isRunnable(last)) return true
    this.#likeliest.delete(leader)
    for (const pid of this.#members(leader)) {
      const thread = namesIn(`/proc/${pid}/task`)
        .map(task => `/proc/${pid}/task/${task}`)
        .find(isRunnable)
      if (thread === undefined) continue
      this.#likeliest.set(leader, thread)
      return true
    }
    return false
  }

  *#members(leader: number): Generator<string> {
    yield String(leader)
    const known = this.#groups
    const pids = namesIn('/proc').filter(name => /^\d/.test(name))
    this.#groups = new Map(pids.map(pid => [pid, known.get(pid) ?? statOf(`/proc/${pid}`)?.group]))
    for (const pid of this.#likeliest.keys()) if (!this.#groups.has(String(pid))) this.#likeliest.delete(pid)
    yield* pids.filter(pid => this.#groups.get(pid) === leader && pid !== String(leader))
  }
}

/** R: it runs, or waits for a processor. D: it waits for a disk. */
export const isRunnable = (thread: string): boolean => /^[RD]$/.test(statOf(thread)?.state ?? '')

/** Undefined: it has ended. See proc_pid_stat(5): the name before these fields may itself hold spaces and brackets. */
function statOf(folder: string): Stat | undefined {
  try {
    const text = readFileSync(`${folder}/stat`, 'latin1')
    const [state = '', , group] = text.slice(text.lastIndexOf(')') + 2).split(' ', 3)
    return { state, group: Number(group) }
  } catch {
    return undefined
  }
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}
