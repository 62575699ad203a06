// Buffers the output of one connection, so that everything written in one turn of the event loop is sent together.
//
// The socket receives one batch at a time. If it received more, it would concatenate all the pending data.

import type { Socket } from 'node:net'
import { type BodyBytes, socketWriteBytesMax } from '../multi-buffer-byte-sequence.js'

/**
 * Larger batches are left to the socket to concatenate, because copies of that size would burden the garbage collector.
 */
const joinedBytesMax = 1 << 16
/** The limit on buffered output. Further data waits in its stream. */
const queuedBytesMax = 1 << 22
/**
 * The connection is closed if more than this is buffered, which happens if a client never reads the replies to its
 * frames.
 */
const unreadBytesMax = 1 << 24

/** The memory overhead per chunk. A million ping acknowledgements have few bytes but use a lot of memory. */
const chunkOverheadBytes = 128

/**
 * A resolved promise is cheaper than `queueMicrotask`, which allocates an object for Node's async hooks on every call.
 */
const resolved = Promise.resolve()

export class Outbox {
  readonly #socket: Socket
  readonly #drained: () => void
  #chunks: Uint8Array[] = []
  #bytes = 0
  #isFlushScheduled = false
  #isWriting = false
  #wasFull = false

  /** `drained` is called when a full outbox has space again. */
  constructor(socket: Socket, drained: () => void) {
    this.#socket = socket
    this.#drained = drained
  }

  get isFull(): boolean {
    if (this.#heldBytes < queuedBytesMax) return false
    this.#wasFull = true
    return true
  }

  add(chunk: Uint8Array): void {
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
    if (this.#bytes >= socketWriteBytesMax) this.#flush()
    else if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true
      void resolved.then(this.#runScheduledFlush)
    }
  }

  addRange(bytes: BodyBytes, from: number, to: number): void {
    if (!(bytes instanceof Uint8Array)) bytes.visit(from, to, chunk => this.add(chunk))
    else this.add(to - from === bytes.length ? bytes : bytes.subarray(from, to))
  }

  /** Flushes the buffered data and ends the socket. */
  end(): void {
    if (this.#socket.writable && this.#chunks.length > 0) this.#write(this.#chunks, this.#bytes)
    this.#chunks = []
    this.#bytes = 0
    this.#socket.end()
  }

  get #heldBytes(): number {
    return this.#bytes + this.#chunks.length * chunkOverheadBytes
  }

  #flush(): void {
    if (this.#heldBytes > unreadBytesMax) this.#socket.destroy()
    if (this.#isWriting || this.#chunks.length === 0) return
    const { chunks, bytes } = this.#takeBatch()
    this.#bytes -= bytes
    if (!this.#socket.writable) return
    this.#isWriting = true
    this.#write(chunks, bytes, this.#onWritten)
  }

  #takeBatch(): { readonly chunks: readonly Uint8Array[]; readonly bytes: number } {
    const chunks = this.#chunks
    let count = 1
    let bytes = (chunks[0] as Uint8Array).length
    while (count < chunks.length && bytes + (chunks[count] as Uint8Array).length <= socketWriteBytesMax)
      bytes += (chunks[count++] as Uint8Array).length
    this.#chunks = count === chunks.length ? [] : chunks.slice(count)
    return { chunks: count === chunks.length ? chunks : chunks.slice(0, count), bytes }
  }

  #write(chunks: readonly Uint8Array[], bytes: number, written?: () => void): void {
    const socket = this.#socket
    if (chunks.length === 1) socket.write(chunks[0] as Uint8Array, written)
    else if (bytes < joinedBytesMax) socket.write(Buffer.concat(chunks, bytes), written)
    else {
      const last = chunks.length - 1
      socket.cork()
      for (let index = 0; index < last; index++) socket.write(chunks[index] as Uint8Array)
      socket.write(chunks[last] as Uint8Array, written)
      socket.uncork()
    }
  }

  readonly #onWritten = (): void => {
    this.#isWriting = false
    if (this.#wasFull && this.#heldBytes < queuedBytesMax / 2) {
      this.#wasFull = false
      this.#drained()
    }
    this.#flush()
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false
    this.#flush()
  }
}
