// Identifies the process that runs as a member. This record is stored in etcd with a lease, so it expires a few seconds
// after the process exits. On the same machine a dead process is detected directly, so a restart after a crash does not
// wait.

import * as fs from 'node:fs'
import { hostname } from 'node:os'

export interface MemberPresence {
  /** The host name and the kernel's boot ID. */
  readonly machine: string
  /** The PID namespace that `pid` belongs to. */
  readonly pids: string
  readonly pid: number
  /** The device, inode and creation time of the data directory, which distinguish it from a copy. */
  readonly directory: string
}

export function ownPresence(dataDir: string | undefined): MemberPresence {
  const directory = (): string => {
    const { dev, ino, birthtimeMs } = fs.statSync(dataDir as string)
    return `${dev} ${ino} ${birthtimeMs}`
  }
  return {
    machine: `${hostname()} ${readOrEmpty(() => fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim())}`,
    pids: readOrEmpty(() => fs.readlinkSync('/proc/self/ns/pid')),
    pid: process.pid,
    directory: readOrEmpty(directory)
  }
}

/**
 * Returns true if the other process has definitely exited. Only one process can use a data directory at a time, so a
 * process with the same directory as `own` has exited.
 */
export function hasProcessExited(other: MemberPresence, own: MemberPresence): boolean {
  if (other.machine !== own.machine) return false
  if (other.directory === own.directory && own.directory !== '') return true
  if (other.pids !== own.pids || !(other.pid > 0)) return false
  try {
    process.kill(other.pid, 0) // Signal 0 only checks that the process exists.
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH'
  }
}

function readOrEmpty(read: () => string): string {
  try {
    return read()
  } catch {
    return '' // This is not Linux, or the temporary data directory does not exist yet.
  }
}
