// The shell's side of an exec or attach session. It forwards the client's input to a process, and the process's output
// to the client.
//
// The client is another port, possibly on another thread. Output that is written while a chunk is in flight is sent
// with the next chunk.

import type { Heard } from '../../../io/http/index.js'
import type { ShellTalk as Asked } from '../index.js'
import { PipeInput, type ShellInput } from './input.js'
import { ShellTerminal } from './terminal/terminal.js'

/** Sends a request to the client's port. Rejects if that port cannot be reached. */
export type AskClient = (type: 'hear' | 'say', body: object) => Promise<unknown>

type StreamName = 'stdout' | 'stderr'
const pieceBytes = 64 << 10
const waitingBytesMax = 256 << 10

export class ShellTalk {
  readonly input: ShellInput
  readonly #ask: AskClient
  readonly #asked: Asked
  readonly #waiting: { readonly stream: StreamName; readonly bytes: Uint8Array }[] = []
  #waitingBytes = 0
  #sending: Promise<void> | undefined
  #relieved: (() => void)[] = []

  constructor(asked: Asked, ask: AskClient) {
    this.#asked = asked
    this.#ask = ask
    this.input = asked.tty ? new ShellTerminal(text => void this.write('stdout', Buffer.from(text))) : new PipeInput()
    if (!asked.stdin && !asked.tty) this.input.end()
  }

  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Queues output for the client. Resolves when the queue can accept more. */
  write(name: StreamName, bytes: Uint8Array): Promise<void> {
    const stream = this.#asked.tty ? 'stdout' : name
    if (!this.#asked[stream] || bytes.length === 0) return Promise.resolve()
    for (let at = 0; at < bytes.length; at += pieceBytes) this.#waiting.push({ stream, bytes: bytes.subarray(at, at + pieceBytes) })
    this.#waitingBytes += bytes.length
    this.#sending ??= this.#send()
    if (this.#waitingBytes < waitingBytesMax) return Promise.resolve()
    return new Promise(resolve => this.#relieved.push(resolve))
  }

  /** Resolves when all queued output has been sent. */
  async flushed(): Promise<void> {
    while (this.#sending !== undefined) await this.#sending
  }

  /**
   * Forwards the client's input to `to` until the client disconnects. Calls `ended` if the client closes its input but
   * stays connected.
   */
  async listen(to: ShellInput, ended: () => void): Promise<void> {
    for (;;) {
      const heard = (await this.#ask('hear', { id: this.#asked.with.id }).catch(() => ({ kind: 'gone' }))) as Heard
      switch (heard.kind) {
        case 'bytes':
          await to.feed(heard.bytes)
          break
        case 'resize':
          if (to instanceof ShellTerminal) Object.assign(to, { columns: heard.columns, rows: heard.rows })
          break
        case 'end':
          ended()
          break
        case 'gone':
          return
      }
    }
  }

  async #send(): Promise<void> {
    await undefined // Yield once, so that consecutive synchronous writes are sent together.
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      const { stream } = first
      const pieces: Uint8Array[] = []
      let bytes = 0
      while (this.#waiting[0]?.stream === stream && bytes < pieceBytes) {
        const piece = (this.#waiting.shift() as typeof first).bytes
        pieces.push(piece)
        bytes += piece.length
      }
      await this.#ask('say', { id: this.#asked.with.id, stream, bytes: new Uint8Array(Buffer.concat(pieces)) }).catch(() => undefined)
      this.#waitingBytes -= bytes
      if (this.#waitingBytes < waitingBytesMax) for (const relieved of this.#relieved.splice(0)) relieved()
    }
    this.#sending = undefined
  }
}
