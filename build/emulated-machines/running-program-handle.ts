// A handle on a program that runs on a lab machine. It keeps the most recent part of the program's output.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const outputCharsMax = 16 << 20
const printMsMax = 120_000
const pollMs = 10

export class LabProgram {
  /**
   * The nsenter process. It passes through the program's input, output and exit status, but does not forward signals.
   */
  readonly child: ChildProcess
  /** Resolves to the exit code, or to null if a signal killed the program. */
  readonly ended: Promise<number | null>
  stdout = ''
  stderr = ''
  #isClosed = false

  constructor(child: ChildProcess) {
    this.child = child
    this.ended = once(child, 'exit').then(([status]) => status)
    child.once('close', () => {
      this.#isClosed = true
    })
    for (const name of ['stdout', 'stderr'] as const) {
      child[name]?.setEncoding('utf8').on('data', text => {
        this[name] += text
        if (this[name].length > outputCharsMax) this[name] = this[name].slice(-outputCharsMax / 2)
      })
    }
  }

  /** The program's pid on the host. It is undefined until nsenter has forked, and after the program has exited. */
  get pid(): number | undefined {
    const { pid, exitCode, signalCode } = this.child
    if (exitCode !== null || signalCode !== null) return undefined
    return Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')) || undefined
  }

  /**
   * Waits until stdout or stderr matches the pattern. If the program exits or the timeout passes first, throws an error
   * with both outputs.
   */
  async waitForOutput(pattern: RegExp, timeoutMs = printMsMax): Promise<RegExpExecArray> {
    for (const endMs = performance.now() + timeoutMs; ; await sleep(pollMs)) {
      const found = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
      if (found !== null) return found
      if (this.#isClosed || performance.now() > endMs)
        throw new Error(`it did not print ${pattern}:\n${this.stdout}${this.stderr}`)
    }
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this
    try {
      if (pid !== undefined) process.kill(pid, signal)
    } catch {} // The program has just exited.
    if (pid === undefined || signal === 'SIGCONT' || signal === 'SIGKILL')
      this.child.kill(pid === undefined ? signal : 'SIGCONT')
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.signal(signal)
    return this.ended
  }

  /** Kills the program, without waiting for child processes that keep its output streams open. */
  abandon(): void {
    this.signal('SIGKILL')
    for (const stream of this.child.stdio) stream?.destroy()
  }
}
