// A task represents a process in a container, from before it starts until its output has been read.
//
// Input and signals that are sent while the process is starting are delivered in order. The output stream ends with the
// exit status, or fails with the error that prevented the start.

import { PassThrough } from 'node:stream'
import type { TerminalSize } from '../index.js'
import type { RuncProcess } from './runc-process.js'

const bufferedItems = 2

export class ContainerTask {
  /** A stream of `ProcessOutput` objects. */
  // The stream's reader handles the error.
  readonly output = new PassThrough({ objectMode: true, highWaterMark: bufferedItems }).on('error', () => undefined)
  readonly #firstSize = Promise.withResolvers<TerminalSize>()
  /** Resolves when the terminal size is first set. */
  readonly initialSize = this.#firstSize.promise
  readonly #process: Promise<RuncProcess | undefined>

  /** `start` resolves with undefined, or rejects, if the process does not run. */
  constructor(start: (task: ContainerTask) => Promise<RuncProcess | undefined>) {
    this.#process = start(this).catch(error => void this.output.destroy(error))
  }

  /** Calls `action` once the process has started. Does nothing if it failed to start. */
  async withProcess(action: (process: RuncProcess) => unknown): Promise<void> {
    const process = await this.#process
    if (process !== undefined) await action(process)
  }

  resize(size: TerminalSize): Promise<void> {
    this.#firstSize.resolve(size)
    return this.withProcess(process => process.resize(size))
  }
}
