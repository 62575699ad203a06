// Checks whether any thread of a program or of its descendants is runnable. On a busy machine, a silent program may
// just be waiting for a CPU.

import { ProcessGroups } from './linux-thread-states.js'
import { hasLinuxKernel, isWindows } from './operating-system.js'
import { WindowsThreadStates } from './windows-thread-states.js'

const psTimeoutMs = 30_000
let reader: ProcessGroups | WindowsThreadStates | undefined

/** `leader` is the pid of a process group's leader. Resolves to undefined if the system's tool does not work. */
export async function isProgramBusy(leader: number): Promise<boolean | undefined> {
  if (!hasLinuxKernel && !isWindows) return askPs(leader)
  reader ??= isWindows ? new WindowsThreadStates() : new ProcessGroups()
  return reader.isRunnable(leader)
}

/** What to tell the user if `isProgramBusy` resolves to undefined. */
export const busyDetectionWarning = (): string =>
  `kabuki cannot run ${isWindows ? 'PowerShell' : 'ps'}, so a busy program that sends no requests looks idle.`

/**
 * The `ps` of macOS shows the state of a process's most active thread: R if it is runnable, and U if it waits for the
 * disk.
 */
function askPs(leader: number): Promise<boolean | undefined> {
  const { execFile } = process.getBuiltinModule('node:child_process')
  return new Promise<boolean | undefined>(resolve =>
    execFile('ps', ['-o', 'state=', '-g', String(leader)], { timeout: psTimeoutMs }, (error, stdout, stderr) => {
      const isGroupEmpty = error?.code === 1 && stderr === ''
      resolve(error === null || isGroupEmpty ? /^\s*[RUD]/m.test(stdout) : undefined)
    })
  ).catch(() => undefined) // In a sandbox that forbids `ps`, Node throws EPERM instead of calling back.
}
