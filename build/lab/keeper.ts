// Keeper: a script of the shell that holds a new network namespace for as long as its input is open, so no longer than this process lives.

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

export class Keeper {
  readonly pid: number
  readonly #name: string
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>
  readonly #closed: Promise<unknown>
  #errors = ''

  constructor(name: string, script: string, args: readonly string[] = [], env = process.env) {
    this.#name = name
    // Detached, since Ctrl-C is not to end what cleans up.
    this.#child = spawn('unshare', ['--net', 'sh', '-c', script, 'sh', ...args], { env, detached: true })
    this.pid = this.#child.pid as number
    this.#closed = once(this.#child, 'close')
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    this.#child.stdin.on('error', () => {}) // `line` says why it ended.
    this.#child.stderr.on('data', chunk => {
      this.#errors += chunk
    })
  }

  /** The next line that it prints. Throws if it ends first. */
  async line(): Promise<string> {
    const { done, value } = await this.#lines.next()
    if (!done) return value
    await this.#closed
    throw new Error(`the ${this.#name} ended: ${this.#errors.trim()}`)
  }

  send(): void {
    this.#child.stdin.write('\n')
  }

  /** Runs lines of `ip -batch` in its network. Only after its first line: before, it may still be in the host's. */
  ip(lines: string): void {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) throw new Error(`the ${this.#name} has ended`)
    execFileSync('nsenter', [`--target=${this.pid}`, '--net', 'ip', '-batch', '-'], { input: `${lines}\n`, stdio: 'pipe' })
  }

  async stop(): Promise<void> {
    this.#child.stdin.end()
    await this.#closed
  }
}
