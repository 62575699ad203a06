// ProcessGroup: a command and all that it starts, and the guard that ends them when this process cannot.
//
// Guarantee: when this process ends, even by SIGKILL, the group is killed and its folder removed. A descendant that makes a process group of its own
// escapes that. Neither keeps this process alive, unless somebody waits for its end.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, constants, statSync } from 'node:fs'
import type { Socket } from 'node:net'
import { delimiter, resolve } from 'node:path'

/** How a process ended: by a code or by a signal. */
export interface Exit {
  readonly code: number | null
  readonly signal: string | null
}

interface Launch {
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly guard: Guard
  readonly onOutput: (text: string) => void
  /** Somebody waits for its end. */
  readonly isAwaited: boolean
}

const outputTimeoutMs = 1_000 // A descendant that left the group may hold the pipes open.

export class ProcessGroup {
  readonly pid: number
  /** Resolves when all are gone, and their last output has been passed on. */
  readonly ended: Promise<Exit>
  readonly #child: ChildProcess
  #hasEnded = false

  /** Rejects with the system's error. */
  static async start({ words: [program = '', ...words], env, cwd, guard, onOutput, isAwaited }: Launch): Promise<ProcessGroup> {
    const child = spawn(program, words, { env, cwd, detached: true, stdio: ['ignore', 'pipe', 'pipe'] })
    if (child.pid === undefined) throw (await once(child, 'error'))[0]
    guard.watch(child.pid)
    for (const stream of [child.stdout, child.stderr]) (stream.setEncoding('utf8').on('data', onOutput) as Socket).unref()
    if (!isAwaited) child.unref()
    return new ProcessGroup(child, child.pid, guard)
  }

  private constructor(child: ChildProcess, pid: number, guard: Guard) {
    this.#child = child
    this.pid = pid
    this.ended = new Promise(resolve =>
      child.once('exit', (code, signal) => {
        this.signal('SIGKILL')
        this.#hasEnded = true // Its number may be somebody else's soon.
        guard.watch(undefined)
        const timer = setTimeout(() => [child.stdout, child.stderr].map(stream => stream?.destroy()), outputTimeoutMs)
        child.once('close', () => {
          clearTimeout(timer)
          resolve({ code, signal })
        })
      })
    )
  }

  signal(signal: NodeJS.Signals): void {
    if (signal === 'SIGKILL') this.#child.ref()
    try {
      if (!this.#hasEnded) process.kill(-this.pid, signal)
    } catch {
      // Nobody is left.
    }
  }
}

/** Reads the current group from its input. When that closes, it kills the group and removes the folder: twice, if a dying process still wrote to it. */
const guardScript =
  'while read -r line; do group=$line; done; [ -z "$group" ] || kill -9 "-$group"; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }'

export class Guard {
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>

  constructor(folder: string) {
    // In a session of its own, Ctrl-C does not reach it.
    this.#child = spawn('/bin/sh', ['-c', guardScript, 'kabuki-guard', folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    this.#ended = new Promise(resolve => this.#child.once('exit', resolve).once('error', resolve))
    ;(this.#child.stdin?.on('error', () => undefined) as Socket | undefined)?.unref()
    this.#child.unref()
  }

  watch(group: number | undefined): void {
    this.#child.stdin?.write(`${group ?? ''}\n`)
  }

  /** Resolves when the folder is gone. */
  async close(): Promise<void> {
    this.#child.ref()
    this.#child.stdin?.end()
    await this.#ended
  }
}

/** Where a shell would find it. Undefined: there is no such file that may be run. */
export function executable(name: string, path: string, cwd: string): string | undefined {
  const folders = name.includes('/') ? [''] : path.split(delimiter)
  return folders.map(folder => resolve(cwd, folder, name)).find(mayRun)
}

function mayRun(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}
