// Records which process runs as a member. The key has an etcd lease, so it expires a few seconds after the process exits. On the same
// machine a dead process is detected directly, so a restart after a crash does not wait.

import * as fs from 'node:fs'
import { hostname } from 'node:os'

export interface Presence {
  /** The host, and this run of its kernel. */
  readonly machine: string
  /** The namespace in which `pid` counts. */
  readonly pids: string
  readonly pid: number
  /** Device and inode of the data directory: a copy has others. */
  readonly directory: string
}

export function ownPresence(dataDir: string | undefined): Presence {
  const directory = (): string => {
    const { dev, ino, birthtimeMs } = fs.statSync(dataDir as string)
    return `${dev} ${ino} ${birthtimeMs}`
  }
  return {
    machine: `${hostname()} ${known(() => fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim())}`,
    pids: known(() => fs.readlinkSync('/proc/self/ns/pid')),
    pid: process.pid,
    directory: known(directory)
  }
}

/** False: it may run. One process at a time has a data directory, and `own` has it. */
export function hasEnded(other: Presence, own: Presence): boolean {
  if (other.machine !== own.machine) return false
  if (other.directory === own.directory && own.directory !== '') return true
  if (other.pids !== own.pids || !(other.pid > 0)) return false
  try {
    process.kill(other.pid, 0) // Sends nothing.
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH'
  }
}

function known(read: () => string): string {
  try {
    return read()
  } catch {
    return '' // Not Linux, or a temporary directory that is not known yet.
  }
}
