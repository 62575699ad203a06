// ShellInput: the standard input that somebody sends to a command: through a pipe, or by typing at a terminal (terminal/terminal.ts).

import { fromBuffer } from './system/bytes.js'
import { Pipe } from './system/streams.js'

export interface ShellInput {
  readonly isTerminal: boolean
  /** Resolves when there is room for more. */
  feed(bytes: Uint8Array): Promise<void> | undefined
  /** Nothing more comes. */
  end(): void
}

export class PipeInput implements ShellInput {
  readonly isTerminal = false
  readonly #pipe = new Pipe()
  /** The end that the command reads. */
  readonly stream = this.#pipe.reader()
  hasBeenFed = false
  readonly #writer = this.#pipe.writer().hold()
  readonly #ended = new AbortController()

  /** What nobody reads any more is dropped. */
  async feed(bytes: Uint8Array): Promise<void> {
    this.hasBeenFed = true
    await this.#writer.write(fromBuffer(bytes), this.#ended.signal).catch(() => undefined)
  }

  end(): void {
    if (this.#ended.signal.aborted) return
    this.#ended.abort()
    this.#writer.release()
  }
}
