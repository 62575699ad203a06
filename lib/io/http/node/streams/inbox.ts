// Queues a client's unread input in order. Writers wait while the queue is full.

import { type Heard, heardBytesMax } from '../../index.js'

/** The memory overhead per queued item. */
const itemBytes = 64
const costOf = (item: Heard): number => itemBytes + (item.kind === 'bytes' ? item.bytes.length : 0)

export class Inbox {
  readonly #items: Heard[] = []
  #bytes = 0
  #hearer: ((item: Heard) => void) | undefined
  #full: (() => void) | undefined
  #room: Promise<void> | undefined // All blocked writers share this promise.
  #gone = false

  /** Adds an item. If the queue is then full, returns a promise that resolves when it has space again. */
  put(item: Heard): Promise<void> | undefined {
    if (this.#gone) return undefined
    if (this.#hearer !== undefined) {
      this.#hearer(item)
      this.#hearer = undefined
      return undefined
    }
    this.#items.push(item)
    this.#bytes += costOf(item)
    if (this.#bytes < heardBytesMax) return undefined
    this.#room ??= new Promise(resolve => {
      this.#full = resolve
    })
    return this.#room
  }

  /** The client will send nothing more. Messages that it already sent can still be read. */
  leave(): void {
    this.put({ kind: 'gone' })
    this.#gone = true
    this.#full?.()
  }

  take(): Promise<Heard> {
    const item = this.#items.shift()
    if (item === undefined) {
      if (this.#gone) return Promise.resolve({ kind: 'gone' })
      return new Promise(resolve => {
        this.#hearer = resolve
      })
    }
    this.#bytes -= costOf(item)
    if (this.#bytes < heardBytesMax) {
      this.#full?.()
      this.#full = undefined
      this.#room = undefined
    }
    return Promise.resolve(item)
  }
}
