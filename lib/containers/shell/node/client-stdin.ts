// The standard input that a client sends to a command, either through a pipe or through a terminal (see `terminal.ts`).

import { fromBuffer } from './system/byte-strings.js'
import { Pipe } from './system/streams.js'

export interface ShellInput {
  readonly isTerminal: boolean
  /** Resolves when more input can be accepted. */
  feed(bytes: Uint8Array): Promise<void> | undefined
  /** Signals the end of input. */
  end(): void
}

export class PipeInput implements ShellInput {
  readonly isTerminal = false
  readonly #pipe = new Pipe()
  /** The end of the pipe that the command reads from. */
  readonly stream = this.#pipe.reader()
  hasReceivedInput = false
  readonly #writer = this.#pipe.writer().retain()
  readonly #ended = new AbortController()

  /** The bytes are dropped if the pipe has no reader left. */
  async feed(bytes: Uint8Array): Promise<void> {
    this.hasReceivedInput = true
    await this.#writer.write(fromBuffer(bytes), this.#ended.signal).catch(() => undefined)
  }

  end(): void {
    if (this.#ended.signal.aborted) return
    this.#ended.abort()
    this.#writer.release()
  }
}
