// Runs a command in its own process group, with a guard process that cleans up if this process cannot.
//
// When this process or thread ends, even by SIGKILL, the group is killed and its folder is removed. A descendant that
// creates its own process group escapes this. Neither the group nor the guard keeps this process alive, unless a caller
// waits for it to exit.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, constants, statSync } from 'node:fs'
import type { Socket } from 'node:net'
import { delimiter, resolve } from 'node:path'
import type { Readable, Writable } from 'node:stream'

export interface ProcessExit {
  readonly code: number | null
  readonly signal: string | null
}

interface LaunchOptions {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly guard: ProcessGuard
  /** Whether the caller writes to standard input. Otherwise standard input is empty. */
  readonly hasInput?: boolean
  /** Whether the caller waits for the command to exit, which keeps this process alive. */
  readonly isAwaited: boolean
}

const outputTimeoutMs = 1_000 // A descendant that left the group may hold the pipes open.

export class ProcessGroup {
  readonly pid: number
  /** Resolves when all processes have exited and their remaining output has been delivered. */
  readonly ended: Promise<ProcessExit>
  readonly stdin: Writable | undefined
  /** The caller must start reading these streams immediately. */
  readonly output: Readonly<Record<'stdout' | 'stderr', Readable>>
  readonly #child: ChildProcess
  #hasEnded = false

  /** Rejects with the system's error. */
  static async start({ args: [program = '', ...args], env, cwd, guard, hasInput, isAwaited }: LaunchOptions): Promise<ProcessGroup> {
    const child = spawn(program, args, { env, cwd, detached: true, stdio: [hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe'] })
    if (child.pid === undefined) throw (await once(child, 'error'))[0]
    guard.watch(child.pid)
    for (const stream of [child.stdout, child.stderr]) (stream as Socket).unref()
    if (!isAwaited) child.unref()
    return new ProcessGroup(child, child.pid, guard)
  }

  private constructor(child: ChildProcess, pid: number, guard: ProcessGuard) {
    this.#child = child
    this.pid = pid
    this.stdin = child.stdin?.on('error', () => undefined) // Writes fail once the process has stopped reading.
    this.output = { stdout: child.stdout as Readable, stderr: child.stderr as Readable }
    this.ended = new Promise(resolve =>
      child.once('exit', (code, signal) => {
        this.signal('SIGKILL')
        this.#hasEnded = true // Send no more signals, because the pid may be reused.
        guard.unwatch(pid)
        const timer = setTimeout(() => [child.stdout, child.stderr].map(stream => stream?.destroy()), outputTimeoutMs)
        child.once('close', () => {
          clearTimeout(timer)
          resolve({ code, signal })
        })
      })
    )
  }

  /** Whether the group's leader has exited. More output may still arrive. */
  get hasEnded(): boolean {
    return this.#hasEnded
  }

  signal(signal: NodeJS.Signals, to: 'group' | 'leader' = 'group'): void {
    if (signal === 'SIGKILL') this.#child.ref()
    try {
      if (!this.#hasEnded) process.kill(to === 'group' ? -this.pid : this.pid, signal)
    } catch {
      // The processes have already exited.
    }
  }
}

/**
 * The script reads the current process groups from its input. When the input closes, it kills them and removes the
 * folder. It retries the removal once, in case a dying process was still writing there.
 */
const guardScript =
  'while read -r line; do groups=$line; done; for group in $groups; do kill -9 "-$group"; done; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }'

export class ProcessGuard {
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #groups = new Set<number>()

  constructor(folder: string) {
    // The guard runs in its own session, so that Ctrl-C does not reach it.
    this.#child = spawn('/bin/sh', ['-c', guardScript, 'kabuki-guard', folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    this.#ended = new Promise(resolve => this.#child.once('exit', resolve).once('error', resolve))
    ;(this.#child.stdin?.on('error', () => undefined) as Socket | undefined)?.unref()
    this.#child.unref()
  }

  watch(group: number): void {
    this.#groups.add(group)
    this.#sendGroups()
  }

  unwatch(group: number): void {
    this.#groups.delete(group)
    this.#sendGroups()
  }

  #sendGroups(): void {
    this.#child.stdin?.write(`${[...this.#groups].join(' ')}\n`)
  }

  /** Resolves when the guard has removed the folder. */
  async close(): Promise<void> {
    this.#child.ref()
    this.#child.stdin?.end()
    await this.#ended
  }
}

/** Searches `path` for an executable, as a shell would. Returns undefined if there is none. */
export function findExecutable(name: string, path: string, cwd: string): string | undefined {
  const folders = name.includes('/') ? [''] : path.split(delimiter)
  return folders.map(folder => resolve(cwd, folder, name)).find(isExecutable)
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}
