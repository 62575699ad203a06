// Queues a client's unread input in order. Writers wait while the queue is full.

import { bufferedInputBytesMax, type SessionInput } from '../../index.js'

/** The memory overhead per queued item. */
const itemOverheadBytes = 64
const costOf = (item: SessionInput): number => itemOverheadBytes + (item.kind === 'bytes' ? item.bytes.length : 0)

export class Inbox {
  readonly #items: SessionInput[] = []
  #bytes = 0
  #waitingReader: ((item: SessionInput) => void) | undefined
  #unblockWriters: (() => void) | undefined
  #spaceAvailable: Promise<void> | undefined // All blocked writers share this promise.
  #isClosed = false

  /** Adds an item. If the queue is then full, returns a promise that resolves when it has space again. */
  put(item: SessionInput): Promise<void> | undefined {
    if (this.#isClosed) return undefined
    if (this.#waitingReader !== undefined) {
      this.#waitingReader(item)
      this.#waitingReader = undefined
      return undefined
    }
    this.#items.push(item)
    this.#bytes += costOf(item)
    if (this.#bytes < bufferedInputBytesMax) return undefined
    this.#spaceAvailable ??= new Promise(resolve => {
      this.#unblockWriters = resolve
    })
    return this.#spaceAvailable
  }

  /** The client will send nothing more. Messages that it already sent can still be read. */
  close(): void {
    this.put({ kind: 'gone' })
    this.#isClosed = true
    this.#unblockWriters?.()
  }

  take(): Promise<SessionInput> {
    const item = this.#items.shift()
    if (item === undefined) {
      if (this.#isClosed) return Promise.resolve({ kind: 'gone' })
      return new Promise(resolve => {
        this.#waitingReader = resolve
      })
    }
    this.#bytes -= costOf(item)
    if (this.#bytes < bufferedInputBytesMax) {
      this.#unblockWriters?.()
      this.#unblockWriters = undefined
      this.#spaceAvailable = undefined
    }
    return Promise.resolve(item)
  }
}
