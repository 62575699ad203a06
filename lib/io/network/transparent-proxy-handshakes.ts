// Lets a client in the cluster connect through a proxy as if there were none.
//
// The system completes a handshake before the proxy has even chosen an endpoint. So the proxy records in shared memory
// each client whose endpoint has accepted, and the client's socket reports `connect` only then. A reset before that is
// reported as a refusal.

import type * as net from 'node:net'
import { crc32c } from '../../runtime/std/index.js'

/** The records form a ring. A client whose record was overwritten while its thread was paused times out. */
const recordsMax = 8192
/** Clients wait on one of these words, so that a record wakes few of them. */
const signalsMax = 1024
const countOffset = recordsMax + signalsMax
export const handshakeWords = countOffset + 1

const keyOf = (address = '', port = 0): number => crc32c(Buffer.from(`${address}:${port}`)) | 0
const signalOf = (key: number): number => recordsMax + (key & (signalsMax - 1))

export class Handshakes {
  readonly #words: Int32Array

  constructor(words: Int32Array) {
    this.#words = words
  }

  /** The proxy calls this with its client's socket, before it passes any data on. */
  confirm({ remoteAddress, remotePort }: net.Socket): void {
    const key = keyOf(remoteAddress, remotePort)
    Atomics.store(this.#words, Atomics.add(this.#words, countOffset, 1) & (recordsMax - 1), key)
    Atomics.add(this.#words, signalOf(key), 1)
    Atomics.notify(this.#words, signalOf(key))
  }

  /** A value for `hold`, which must be read before the socket starts to connect. */
  get count(): number {
    return Atomics.load(this.#words, countOffset)
  }

  /**
   * Delays the socket's `connect` event, and so its writes, until the proxy confirms. `createRefusedError` creates the
   * error that replaces a reset.
   */
  hold(socket: net.Socket, since: number, createRefusedError: () => Error): void {
    const emit = socket.emit.bind(socket) as (event: string, ...args: unknown[]) => boolean
    let key: number | undefined
    let isHeld = true
    const release = (): void => {
      if (!isHeld || key === undefined || !this.#has(key, since)) return
      isHeld = false
      if (socket.destroyed) return
      emit('connect')
      emit('ready')
    }
    const wait = async (signal: number): Promise<void> => {
      while (isHeld && !socket.destroyed) {
        const seen = Atomics.load(this.#words, signal)
        release()
        if (isHeld) await Atomics.waitAsync(this.#words, signal, seen).value
      }
    }
    socket.emit = ((event: string, ...args: unknown[]): boolean => {
      release()
      if (!isHeld) return emit(event, ...args)
      if (event === 'connect') {
        key = keyOf(socket.localAddress, socket.localPort)
        socket._read(0) // Node would start to read only after the event, and miss a reset.
        queueMicrotask(() => void wait(signalOf(key as number)))
      }
      if (event === 'connect' || event === 'ready') return true
      if (event === 'close' && key !== undefined) Atomics.notify(this.#words, signalOf(key))
      return event === 'error' && (args[0] as NodeJS.ErrnoException).code === 'ECONNRESET'
        ? emit(event, createRefusedError())
        : emit(event, ...args)
    }) as net.Socket['emit']
  }

  #has(key: number, since: number): boolean {
    const { count } = this
    const newer = Math.min((count - since) >>> 0, recordsMax)
    for (let back = 1; back <= newer; back++)
      if (Atomics.load(this.#words, (count - back) & (recordsMax - 1)) === key) return true
    return false
  }
}
