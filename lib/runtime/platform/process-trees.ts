// Starts a command so that it can be killed together with its descendants, even if this process is killed first.

import type { ChildProcess } from 'node:child_process'
import { isWindows } from './operating-system.js'
import type { CommandLine } from './program-lookup.js'
import { UnixProcessGuard } from './unix-process-guard.js'
import { WindowsProcessGuard } from './windows-process-guard.js'

export interface TreeOptions {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  /** Whether the caller writes to standard input. Otherwise standard input is empty. */
  readonly hasInput?: boolean
  /** Whether the caller may send signals such as SIGTERM. */
  readonly expectsSignals?: boolean
}

export interface ProcessExit {
  readonly code: number | null
  readonly signal: string | null
}

export interface ProcessTree {
  /** The pid of the command, which is the tree's leader. */
  readonly pid: number
  /** The process that has the command's standard streams, and exits with it. */
  readonly child: ChildProcess
  /** If this is false, every signal kills the tree. */
  readonly receivesSignals: boolean
  /** Translates the exit of `child` into that of the command. */
  exitOf(exit: ProcessExit): ProcessExit
  /** Call this only until `child` has exited. Without `hasSignals`, SIGSTOP and SIGCONT do nothing. */
  signal(signal: NodeJS.Signals, to: 'group' | 'leader'): void
}

/**
 * When this process or thread ends, the guard kills its trees and removes its folder. It does not keep this process
 * alive.
 */
export interface ProcessGuard {
  /** Rejects with the system's error. */
  start(command: CommandLine, options: TreeOptions): Promise<ProcessTree>
  /** Resolves when the trees have been killed and the folder is removed. */
  close(): Promise<void>
  /** Ends a guard that has no trees, and leaves its folder. */
  dismiss(): void
}

export const createProcessGuard = (folder?: string): ProcessGuard =>
  isWindows ? new WindowsProcessGuard(folder) : new UnixProcessGuard(folder)
