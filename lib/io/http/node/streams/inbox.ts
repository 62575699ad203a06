// Inbox: what a client has sent and nobody has heard yet, in its order. Who puts more in than it holds waits.

import { type Heard, heardBytesMax } from '../../index.js'

/** What an item costs besides its bytes. */
const itemBytes = 64
const costOf = (item: Heard): number => itemBytes + (item.kind === 'bytes' ? item.bytes.length : 0)

export class Inbox {
  readonly #items: Heard[] = []
  #bytes = 0
  #hearer: ((item: Heard) => void) | undefined
  #full: (() => void) | undefined
  #room: Promise<void> | undefined // One for all who wait.
  #gone = false

  /** Resolves when there is room for more. */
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
