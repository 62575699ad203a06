// Program: one that runs on a machine, with the end of what it printed.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const outputCharsMax = 16 << 20
const printMsMax = 120_000
const pollMs = 10

export class Program {
  /** nsenter, which hands its input, output and status to the program, but no signal. */
  readonly child: ChildProcess
  /** Resolves to its status, or to null if a signal ended it. */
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

  /** Its number on the host. Undefined in its first moment, and when it has ended. */
  get pid(): number | undefined {
    const { pid, exitCode, signalCode } = this.child
    if (exitCode !== null || signalCode !== null) return undefined
    return Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')) || undefined
  }

  /** Waits until either of its outputs matches. Throws, with both, if it ends or takes too long. */
  async printed(pattern: RegExp, timeoutMs = printMsMax): Promise<RegExpExecArray> {
    for (const endMs = performance.now() + timeoutMs; ; await sleep(pollMs)) {
      const found = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
      if (found !== null) return found
      if (this.#isClosed || performance.now() > endMs) throw new Error(`it did not print ${pattern}:\n${this.stdout}${this.stderr}`)
    }
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this
    try {
      if (pid !== undefined) process.kill(pid, signal)
    } catch {} // It has just ended.
    if (pid === undefined || signal === 'SIGCONT' || signal === 'SIGKILL') this.child.kill(pid === undefined ? signal : 'SIGCONT')
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.signal(signal)
    return this.ended
  }

  /** Kills it, and does not wait for children that hold its output. */
  abandon(): void {
    this.signal('SIGKILL')
    for (const stream of this.child.stdio) stream?.destroy()
  }
}
