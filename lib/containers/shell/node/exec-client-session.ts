// The shell's side of an exec or attach session. It forwards the client's input to a process, and the process's output
// to the client.
//
// Another I/O port actor, possibly on another thread, holds the client's connection. Output that is written while a
// chunk is in flight is sent with the next chunk.

import type { SessionInput } from '../../../io/http/index.js'
import type { ShellSessionRequest as SessionRequest } from '../index.js'
import { PipeInput, type ShellInput } from './client-stdin.js'
import { ShellTerminal } from './terminal/terminal.js'

/**
 * Sends a request to the actor that holds the client's connection. `hear` reads input, and `say` writes output. Rejects
 * if that actor cannot be reached.
 */
export type AskClient = (type: 'hear' | 'say', body: object) => Promise<unknown>

type StreamName = 'stdout' | 'stderr'
const chunkBytes = 64 << 10
const waitingBytesMax = 256 << 10

export class ClientSession {
  readonly input: ShellInput
  readonly #ask: AskClient
  readonly #request: SessionRequest
  readonly #queue: { readonly stream: StreamName; readonly bytes: Uint8Array }[] = []
  #waitingBytes = 0
  #sending: Promise<void> | undefined
  #drainWaiters: (() => void)[] = []

  constructor(request: SessionRequest, ask: AskClient) {
    this.#request = request
    this.#ask = ask
    this.input = request.tty ? new ShellTerminal(text => void this.write('stdout', Buffer.from(text))) : new PipeInput()
    if (!request.stdin && !request.tty) this.input.end()
  }

  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** Queues output for the client. Resolves when the queue can accept more. */
  write(name: StreamName, bytes: Uint8Array): Promise<void> {
    const stream = this.#request.tty ? 'stdout' : name
    if (!this.#request[stream] || bytes.length === 0) return Promise.resolve()
    for (let offset = 0; offset < bytes.length; offset += chunkBytes)
      this.#queue.push({ stream, bytes: bytes.subarray(offset, offset + chunkBytes) })
    this.#waitingBytes += bytes.length
    this.#sending ??= this.#send()
    if (this.#waitingBytes < waitingBytesMax) return Promise.resolve()
    return new Promise(resolve => this.#drainWaiters.push(resolve))
  }

  /** Resolves when all queued output has been sent. */
  async flushed(): Promise<void> {
    while (this.#sending !== undefined) await this.#sending
  }

  /**
   * Forwards the client's input to `input` until the client disconnects. Calls `onInputEnd` if the client closes its
   * input but stays connected.
   */
  async forwardInput(input: ShellInput, onInputEnd: () => void): Promise<void> {
    for (;;) {
      const event = (await this.#ask('hear', { id: this.#request.with.id }).catch(() => ({
        kind: 'gone'
      }))) as SessionInput
      switch (event.kind) {
        case 'bytes':
          await input.feed(event.bytes)
          break
        case 'resize':
          if (input instanceof ShellTerminal) Object.assign(input, { columns: event.columns, rows: event.rows })
          break
        case 'end':
          onInputEnd()
          break
        case 'gone':
          return
      }
    }
  }

  async #send(): Promise<void> {
    await undefined // Yield once, so that consecutive synchronous writes are sent together.
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      const { stream } = first
      const chunks: Uint8Array[] = []
      let bytes = 0
      while (this.#queue[0]?.stream === stream && bytes < chunkBytes) {
        const chunk = (this.#queue.shift() as typeof first).bytes
        chunks.push(chunk)
        bytes += chunk.length
      }
      await this.#ask('say', { id: this.#request.with.id, stream, bytes: new Uint8Array(Buffer.concat(chunks)) }).catch(
        () => undefined
      )
      this.#waitingBytes -= bytes
      if (this.#waitingBytes < waitingBytesMax) for (const wake of this.#drainWaiters.splice(0)) wake()
    }
    this.#sending = undefined
  }
}
