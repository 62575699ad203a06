// A stream is the object that a file descriptor refers to. Processes can share a stream and its position. It closes
// when the last reference is released.
//
// An aborted read consumes no data. A pipe has a bounded buffer, and its writer waits while the buffer is full.

import type { ShellTerminal } from '../terminal/terminal.js'
import { systemError } from './failures.js'

export const pieceBytes = 64 << 10

export abstract class Stream {
  /** Set if this is a terminal. */
  terminal: ShellTerminal | undefined
  #holders = 0
  #returned = ''

  /** Returns at least one byte. Returns undefined at the end of the stream or if the signal is aborted. */
  async read(signal: AbortSignal): Promise<string | undefined> {
    const returned = this.#returned
    this.#returned = ''
    return returned === '' ? this.next(signal) : returned
  }

  /** Pushes bytes back, so that the next read returns them. */
  unread(bytes: string): void {
    this.#returned = bytes + this.#returned
  }

  async write(_bytes: string, _signal: AbortSignal): Promise<void> {
    throw systemError('EBADF')
  }

  hold(): this {
    this.#holders++
    return this
  }

  release(): void {
    if (--this.#holders === 0) this.close()
  }

  protected async next(_signal: AbortSignal): Promise<string | undefined> {
    throw systemError('EBADF')
  }

  protected close(): void {}
}

interface Ends {
  read?(signal: AbortSignal): Promise<string | undefined> | string | undefined
  write?(bytes: string, signal: AbortSignal): Promise<void> | void
  close?(): void
}

/** A stream that is implemented by callbacks. An operation without a callback fails with EBADF. */
export class Device extends Stream {
  readonly #ends: Ends

  constructor(ends: Ends) {
    super()
    this.#ends = ends
  }

  override async write(bytes: string, signal: AbortSignal): Promise<void> {
    return this.#ends.write === undefined ? super.write(bytes, signal) : this.#ends.write(bytes, signal)
  }

  protected override async next(signal: AbortSignal): Promise<string | undefined> {
    return this.#ends.read === undefined ? super.next(signal) : this.#ends.read(signal)
  }

  protected override close(): void {
    this.#ends.close?.()
  }
}

export function textStream(bytes: string): Stream {
  const stream = new Device({ read: () => undefined })
  stream.unread(bytes)
  return stream
}

export const nullStream = (): Stream => new Device({ read: () => undefined, write: () => undefined })

/** Lets tasks wait until another task signals a change. */
export class Condition {
  readonly #waiting = new Set<() => void>()

  /** Resolves at the next `notify`, or when the signal aborts. */
  wait(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    return new Promise(resolve => {
      const wake = (): void => {
        this.#waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  notify(): void {
    for (const wake of [...this.#waiting]) wake()
  }
}

export class Pipe {
  readonly #changed = new Condition()
  readonly #open = { reader: 0, writer: 0 }
  readonly #opened = { reader: 0, writer: 0 }
  #bytes = ''

  reader(): Stream {
    return this.#end('reader', { read: signal => this.#read(signal) })
  }

  writer(): Stream {
    return this.#end('writer', { write: (bytes, signal) => this.#write(bytes, signal) })
  }

  /** Waits until the given end of the pipe has been opened, as open(2) does for a named pipe. */
  async meet(end: 'reader' | 'writer', signal: AbortSignal): Promise<void> {
    const before = this.#opened[end]
    while (this.#open[end] === 0 && this.#opened[end] === before && !signal.aborted) await this.#changed.wait(signal)
  }

  #end(end: 'reader' | 'writer', ends: Ends): Stream {
    this.#open[end]++
    this.#opened[end]++
    this.#changed.notify()
    const close = (): void => {
      this.#open[end]--
      if (this.#open.reader + this.#open.writer === 0) this.#bytes = ''
      this.#changed.notify()
    }
    return new Device({ ...ends, close })
  }

  async #read(signal: AbortSignal): Promise<string | undefined> {
    while (this.#bytes === '' && this.#open.writer > 0 && !signal.aborted) await this.#changed.wait(signal)
    if (this.#bytes === '' || signal.aborted) return undefined
    const bytes = this.#bytes
    this.#bytes = ''
    this.#changed.notify()
    return bytes
  }

  async #write(bytes: string, signal: AbortSignal): Promise<void> {
    for (let at = 0; at < bytes.length && !signal.aborted; ) {
      if (this.#open.reader === 0) throw systemError('EPIPE')
      if (this.#bytes.length >= pieceBytes) await this.#changed.wait(signal)
      else {
        this.#bytes += bytes.slice(at, at + pieceBytes)
        at += pieceBytes
        this.#changed.notify()
      }
    }
  }
}

/** Resolves with the promise's value, or with undefined if the signal aborts first. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => resolve(undefined)
    if (signal.aborted) giveUp()
    signal.addEventListener('abort', giveUp, { once: true })
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', giveUp))
  })
}
