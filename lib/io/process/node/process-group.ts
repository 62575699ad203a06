// Runs a command and its descendants under a guard, which kills them when this process or thread ends, even by SIGKILL.
//
// The group does not keep this process alive, unless a caller waits for it to exit.

import type { Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import {
  type CommandLine,
  type ProcessExit,
  type ProcessGuard,
  type ProcessTree,
  programEnvironment,
  type TreeOptions
} from '../../../runtime/platform/index.js'

interface LaunchOptions extends TreeOptions {
  readonly guard: ProcessGuard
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
  /** If this is false, every signal kills the group. */
  readonly receivesSignals: boolean
  readonly #tree: ProcessTree
  #hasEnded = false

  /** Rejects with the system's error. */
  static async start(command: CommandLine, { guard, isAwaited, ...options }: LaunchOptions): Promise<ProcessGroup> {
    const tree = await guard.start(command, { ...options, env: programEnvironment(options.env) })
    for (const stream of [tree.child.stdout, tree.child.stderr]) (stream as Socket).unref()
    if (!isAwaited) tree.child.unref()
    return new ProcessGroup(tree)
  }

  private constructor(tree: ProcessTree) {
    const { child } = tree
    this.#tree = tree
    this.pid = tree.pid
    this.receivesSignals = tree.receivesSignals
    this.stdin = child.stdin?.on('error', () => undefined) // Writes fail once the process has stopped reading.
    this.output = { stdout: child.stdout as Readable, stderr: child.stderr as Readable }
    this.ended = new Promise(resolve =>
      child.once('exit', (code, signal) => {
        this.#hasEnded = true // Send no more signals, because the pid may be reused.
        const finish = (): void => {
          clearTimeout(timer)
          for (const stream of Object.values(this.output)) stream.destroy()
          resolve(tree.exitOf({ code, signal }))
        }
        const timer = setTimeout(finish, outputTimeoutMs)
        child.once('close', finish)
      })
    )
  }

  /** Whether the group's leader has exited. More output may still arrive. */
  get hasEnded(): boolean {
    return this.#hasEnded
  }

  signal(signal: NodeJS.Signals, to: 'group' | 'leader' = 'group'): void {
    if (signal === 'SIGKILL') this.#tree.child.ref()
    if (!this.#hasEnded) this.#tree.signal(signal, to)
  }
}
