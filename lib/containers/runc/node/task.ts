// Task: a process of a container under a name, from before it is started until its output has been read.
//
// Guarantee: what is sent to it while it starts reaches it in order. Its output ends with its exit, or fails with why it never ran.

import { PassThrough } from 'node:stream'
import type { TerminalSize } from '../index.js'
import type { RuncProcess } from './runc-process.js'

const bufferedItems = 2

export class Task {
  /** A stream of `Output` objects. */
  readonly output = new PassThrough({ objectMode: true, highWaterMark: bufferedItems }).on('error', () => undefined) // Its reader hears.
  /** Resolves when its terminal is first given a size. */
  readonly sized: Promise<TerminalSize>
  readonly #process: Promise<RuncProcess | undefined>
  #setSize!: (size: TerminalSize) => void

  /** `start` resolves with undefined, or rejects, if the process does not run. */
  constructor(start: (task: Task) => Promise<RuncProcess | undefined>) {
    this.sized = new Promise(resolve => (this.#setSize = resolve))
    this.#process = start(this).catch(error => void this.output.destroy(error))
  }

  /** Does nothing if it never ran. */
  async use(action: (process: RuncProcess) => unknown): Promise<void> {
    const process = await this.#process
    if (process !== undefined) await action(process)
  }

  resize(size: TerminalSize): Promise<void> {
    this.#setSize(size)
    return this.use(process => process.resize(size))
  }
}
