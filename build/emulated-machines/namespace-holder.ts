// Runs a shell script that keeps a new network namespace alive while its stdin is open. The namespace therefore never
// outlives this process.

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

export class NamespaceHolder {
  readonly pid: number
  readonly #name: string
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>
  readonly #closed: Promise<unknown>
  #errors = ''

  constructor(name: string, script: string, args: readonly string[] = [], env = process.env) {
    this.#name = name
    // The script is detached, so that Ctrl-C does not kill it before it has cleaned up.
    this.#child = spawn('unshare', ['--net', 'sh', '-c', script, 'sh', ...args], { env, detached: true })
    this.pid = this.#child.pid as number
    this.#closed = once(this.#child, 'close')
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    // Write errors are ignored, because `readLine` reports why the script exited.
    this.#child.stdin.on('error', () => {})
    this.#child.stderr.on('data', chunk => {
      this.#errors += chunk
    })
  }

  /** Returns the next line that the script prints. Throws if the script exits first. */
  async readLine(): Promise<string> {
    const { done, value } = await this.#lines.next()
    if (!done) return value
    await this.#closed
    throw new Error(`the ${this.#name} ended: ${this.#errors.trim()}`)
  }

  send(): void {
    this.#child.stdin.write('\n')
  }

  /**
   * Runs `ip -batch` commands in the namespace. Call this only after the script has printed its first line, because
   * until then it may still be in the host's network.
   */
  ip(lines: string): void {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) throw new Error(`the ${this.#name} has ended`)
    execFileSync('nsenter', [`--target=${this.pid}`, '--net', 'ip', '-batch', '-'], {
      input: `${lines}\n`,
      stdio: 'pipe'
    })
  }

  async stop(): Promise<void> {
    this.#child.stdin.end()
    await this.#closed
  }
}
