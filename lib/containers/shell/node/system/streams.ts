// A stream is the object that a file descriptor refers to. Processes can share a stream and its position. It closes
// when the last reference is released.
//
// An aborted read consumes no data. A pipe has a bounded buffer, and its writer waits while the buffer is full.

import type { ShellTerminal } from '../terminal/terminal.js'
import { systemError } from './errors.js'

export const streamChunkBytes = 64 << 10

export abstract class Stream {
  /** Set if this is a terminal. */
  terminal: ShellTerminal | undefined
  #refCount = 0
  #pushedBack = ''

  /** Returns at least one byte. Returns undefined at the end of the stream or if the signal is aborted. */
  async read(signal: AbortSignal): Promise<string | undefined> {
    const pushedBack = this.#pushedBack
    this.#pushedBack = ''
    return pushedBack === '' ? this.next(signal) : pushedBack
  }

  /** Pushes bytes back, so that the next read returns them. */
  unread(bytes: string): void {
    this.#pushedBack = bytes + this.#pushedBack
  }

  async write(_bytes: string, _signal: AbortSignal): Promise<void> {
    throw systemError('EBADF')
  }

  retain(): this {
    this.#refCount++
    return this
  }

  release(): void {
    if (--this.#refCount === 0) this.close()
  }

  protected async next(_signal: AbortSignal): Promise<string | undefined> {
    throw systemError('EBADF')
  }

  protected close(): void {}
}

interface DeviceOperations {
  read?(signal: AbortSignal): Promise<string | undefined> | string | undefined
  write?(bytes: string, signal: AbortSignal): Promise<void> | void
  close?(): void
}

/** A stream that is implemented by callbacks. An operation without a callback fails with EBADF. */
export class Device extends Stream {
  readonly #operations: DeviceOperations

  constructor(operations: DeviceOperations) {
    super()
    this.#operations = operations
  }

  override async write(bytes: string, signal: AbortSignal): Promise<void> {
    return this.#operations.write === undefined ? super.write(bytes, signal) : this.#operations.write(bytes, signal)
  }

  protected override async next(signal: AbortSignal): Promise<string | undefined> {
    return this.#operations.read === undefined ? super.next(signal) : this.#operations.read(signal)
  }

  protected override close(): void {
    this.#operations.close?.()
  }
}

export function textStream(bytes: string): Stream {
  const stream = new Device({ read: () => undefined })
  stream.unread(bytes)
  return stream
}

export const nullStream = (): Stream => new Device({ read: () => undefined, write: () => undefined })

/** Lets tasks wait until another task signals a change. */
export class ConditionVariable {
  readonly #waiters = new Set<() => void>()

  /** Resolves at the next `notify`, or when the signal aborts. */
  wait(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    return new Promise(resolve => {
      const wake = (): void => {
        this.#waiters.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      this.#waiters.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  notify(): void {
    for (const wake of [...this.#waiters]) wake()
  }
}

export class Pipe {
  readonly #changed = new ConditionVariable()
  readonly #openCount = { reader: 0, writer: 0 }
  readonly #totalOpens = { reader: 0, writer: 0 }
  #bytes = ''

  reader(): Stream {
    return this.#openEnd('reader', { read: signal => this.#read(signal) })
  }

  writer(): Stream {
    return this.#openEnd('writer', { write: (bytes, signal) => this.#write(bytes, signal) })
  }

  /** Waits until the given end of the pipe has been opened, as open(2) does for a named pipe. */
  async waitForPeer(end: 'reader' | 'writer', signal: AbortSignal): Promise<void> {
    const before = this.#totalOpens[end]
    while (this.#openCount[end] === 0 && this.#totalOpens[end] === before && !signal.aborted)
      await this.#changed.wait(signal)
  }

  #openEnd(end: 'reader' | 'writer', operations: DeviceOperations): Stream {
    this.#openCount[end]++
    this.#totalOpens[end]++
    this.#changed.notify()
    const close = (): void => {
      this.#openCount[end]--
      if (this.#openCount.reader + this.#openCount.writer === 0) this.#bytes = ''
      this.#changed.notify()
    }
    return new Device({ ...operations, close })
  }

  async #read(signal: AbortSignal): Promise<string | undefined> {
    while (this.#bytes === '' && this.#openCount.writer > 0 && !signal.aborted) await this.#changed.wait(signal)
    if (this.#bytes === '' || signal.aborted) return undefined
    const bytes = this.#bytes
    this.#bytes = ''
    this.#changed.notify()
    return bytes
  }

  async #write(bytes: string, signal: AbortSignal): Promise<void> {
    for (let at = 0; at < bytes.length && !signal.aborted;) {
      if (this.#openCount.reader === 0) throw systemError('EPIPE')
      if (this.#bytes.length >= streamChunkBytes) await this.#changed.wait(signal)
      else {
        this.#bytes += bytes.slice(at, at + streamChunkBytes)
        at += streamChunkBytes
        this.#changed.notify()
      }
    }
  }
}

/** Resolves with the promise's value, or with undefined if the signal aborts first. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined)
    if (signal.aborted) onAbort()
    signal.addEventListener('abort', onAbort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}
