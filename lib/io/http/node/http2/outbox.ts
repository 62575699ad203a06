// Buffers the output of one connection, so that everything written in one turn of the event loop is sent together.
//
// The socket receives one batch at a time. If it received more, it would concatenate all the pending data.

import type { Socket } from 'node:net'
import { type Bytes, pieceBytesMax } from '../parts.js'

/** Larger batches are left to the socket to concatenate, because copies of that size would burden the garbage collector. */
const joinedBytesMax = 1 << 16
/** The limit on buffered output. Further data waits in its stream. */
const waitingBytesMax = 1 << 22
/** Limit on buffered replies to frames, for a client that does not read them. */
const unreadBytesMax = 1 << 24

/** The memory overhead per chunk. A million ping acknowledgements have few bytes but use a lot of memory. */
const partBytes = 128

/** A resolved promise is cheaper than `queueMicrotask`, which allocates an object for Node's async hooks on every call. */
const now = Promise.resolve()

export class Outbox {
  readonly #socket: Socket
  readonly #drained: () => void
  #parts: Uint8Array[] = []
  #bytes = 0
  #isDue = false
  #isWriting = false
  #wasFull = false

  /** `drained` is called when a full outbox has space again. */
  constructor(socket: Socket, drained: () => void) {
    this.#socket = socket
    this.#drained = drained
  }

  get isFull(): boolean {
    if (this.#heldBytes < waitingBytesMax) return false
    this.#wasFull = true
    return true
  }

  add(part: Uint8Array): void {
    this.#parts.push(part)
    this.#bytes += part.length
    if (this.#bytes >= pieceBytesMax) this.#flush()
    else if (!this.#isDue) {
      this.#isDue = true
      void now.then(this.#due)
    }
  }

  addOf(bytes: Bytes, from: number, to: number): void {
    if (!(bytes instanceof Uint8Array)) bytes.visit(from, to, part => this.add(part))
    else this.add(to - from === bytes.length ? bytes : bytes.subarray(from, to))
  }

  /** Flushes the buffered data and ends the socket. */
  end(): void {
    if (this.#socket.writable && this.#parts.length > 0) this.#write(this.#parts, this.#bytes)
    this.#parts = []
    this.#bytes = 0
    this.#socket.end()
  }

  get #heldBytes(): number {
    return this.#bytes + this.#parts.length * partBytes
  }

  #flush(): void {
    if (this.#heldBytes > unreadBytesMax) this.#socket.destroy()
    if (this.#isWriting || this.#parts.length === 0) return
    const { parts, bytes } = this.#piece()
    this.#bytes -= bytes
    if (!this.#socket.writable) return
    this.#isWriting = true
    this.#write(parts, bytes, this.#written)
  }

  #piece(): { readonly parts: readonly Uint8Array[]; readonly bytes: number } {
    const parts = this.#parts
    let count = 1
    let bytes = (parts[0] as Uint8Array).length
    while (count < parts.length && bytes + (parts[count] as Uint8Array).length <= pieceBytesMax)
      bytes += (parts[count++] as Uint8Array).length
    this.#parts = count === parts.length ? [] : parts.slice(count)
    return { parts: count === parts.length ? parts : parts.slice(0, count), bytes }
  }

  #write(parts: readonly Uint8Array[], bytes: number, written?: () => void): void {
    const socket = this.#socket
    if (parts.length === 1) socket.write(parts[0] as Uint8Array, written)
    else if (bytes < joinedBytesMax) socket.write(Buffer.concat(parts, bytes), written)
    else {
      const last = parts.length - 1
      socket.cork()
      for (let at = 0; at < last; at++) socket.write(parts[at] as Uint8Array)
      socket.write(parts[last] as Uint8Array, written)
      socket.uncork()
    }
  }

  readonly #written = (): void => {
    this.#isWriting = false
    if (this.#wasFull && this.#heldBytes < waitingBytesMax / 2) {
      this.#wasFull = false
      this.#drained()
    }
    this.#flush()
  }

  readonly #due = (): void => {
    this.#isDue = false
    this.#flush()
  }
}
