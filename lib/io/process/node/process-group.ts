// ProcessGroup: a command and all that it starts, and the guard that ends them when this process cannot.
//
// Guarantee: when this process or thread ends, even by SIGKILL, the group is killed and its folder removed. A descendant that makes a process group of its own
// escapes that. Neither keeps this process alive, unless somebody waits for its end.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, constants, statSync } from 'node:fs'
import type { Socket } from 'node:net'
import { delimiter, resolve } from 'node:path'
import type { Readable, Writable } from 'node:stream'

export interface Exit {
  readonly code: number | null
  readonly signal: string | null
}

interface Launch {
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly guard: Guard
  /** Somebody writes to its standard input. Otherwise that is at its end. */
  readonly hasInput?: boolean
  /** Somebody waits for its end. */
  readonly isAwaited: boolean
}

const outputTimeoutMs = 1_000 // A descendant that left the group may hold the pipes open.

export class ProcessGroup {
  readonly pid: number
  /** Resolves when all are gone, and their last output has been passed on. */
  readonly ended: Promise<Exit>
  readonly stdin: Writable | undefined
  /** To be read at once. */
  readonly output: Readonly<Record<'stdout' | 'stderr', Readable>>
  readonly #child: ChildProcess
  #hasEnded = false

  /** Rejects with the system's error. */
  static async start({ words: [program = '', ...words], env, cwd, guard, hasInput, isAwaited }: Launch): Promise<ProcessGroup> {
    const child = spawn(program, words, { env, cwd, detached: true, stdio: [hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe'] })
    if (child.pid === undefined) throw (await once(child, 'error'))[0]
    guard.watch(child.pid)
    for (const stream of [child.stdout, child.stderr]) (stream as Socket).unref()
    if (!isAwaited) child.unref()
    return new ProcessGroup(child, child.pid, guard)
  }

  private constructor(child: ChildProcess, pid: number, guard: Guard) {
    this.#child = child
    this.pid = pid
    this.stdin = child.stdin?.on('error', () => undefined) // It has stopped reading.
    this.output = { stdout: child.stdout as Readable, stderr: child.stderr as Readable }
    this.ended = new Promise(resolve =>
      child.once('exit', (code, signal) => {
        this.signal('SIGKILL')
        this.#hasEnded = true // Its number may be somebody else's soon.
        guard.forget(pid)
        const timer = setTimeout(() => [child.stdout, child.stderr].map(stream => stream?.destroy()), outputTimeoutMs)
        child.once('close', () => {
          clearTimeout(timer)
          resolve({ code, signal })
        })
      })
    )
  }

  /** Its first process has ended. Output may still come. */
  get hasEnded(): boolean {
    return this.#hasEnded
  }

  signal(signal: NodeJS.Signals, to: 'group' | 'leader' = 'group'): void {
    if (signal === 'SIGKILL') this.#child.ref()
    try {
      if (!this.#hasEnded) process.kill(to === 'group' ? -this.pid : this.pid, signal)
    } catch {
      // Nobody is left.
    }
  }
}

/** Reads the current groups from its input. When that closes, it kills them and removes the folder: twice, if a dying process still wrote to it. */
const guardScript =
  'while read -r line; do groups=$line; done; for group in $groups; do kill -9 "-$group"; done; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }'

export class Guard {
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #groups = new Set<number>()

  constructor(folder: string) {
    // In a session of its own, Ctrl-C does not reach it.
    this.#child = spawn('/bin/sh', ['-c', guardScript, 'kabuki-guard', folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    this.#ended = new Promise(resolve => this.#child.once('exit', resolve).once('error', resolve))
    ;(this.#child.stdin?.on('error', () => undefined) as Socket | undefined)?.unref()
    this.#child.unref()
  }

  watch(group: number): void {
    this.#groups.add(group)
    this.#tell()
  }

  forget(group: number): void {
    this.#groups.delete(group)
    this.#tell()
  }

  #tell(): void {
    this.#child.stdin?.write(`${[...this.#groups].join(' ')}\n`)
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
