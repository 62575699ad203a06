// Lets the outer process obtain sockets in the cluster's network namespace from the inner process.

import type { ChildProcess } from 'node:child_process'
import type * as dgram from 'node:dgram'
import type * as net from 'node:net'
import type { Listener, SocketAddress } from '../../io/sockets/index.js'
import type { SocketWanted } from './inner.js'

const waitingMax = 4096

export class InnerSockets {
  readonly #child: ChildProcess
  readonly #waiting = new Map<number, (handle: unknown) => void>()
  #idLast = 0

  constructor(child: ChildProcess) {
    this.#child = child
  }

  /** Connected. Undefined: nobody listens there, or too many wait. */
  stream(to: SocketAddress, done: (socket: net.Socket | undefined) => void): void {
    this.#ask({ ...to, transport: 'TCP' }, handle => done(handle as net.Socket | undefined))
  }

  /** Bound, and not connected yet. */
  datagrams(to: SocketAddress, done: (socket: dgram.Socket | undefined) => void): void {
    this.#ask({ ...to, transport: 'UDP' }, handle => done(handle as dgram.Socket | undefined))
  }

  arrived(id: number, handle: unknown): void {
    this.#waiting.get(id)?.(handle)
    this.#waiting.delete(id)
  }

  #ask(to: Listener, done: (handle: unknown) => void): void {
    if (this.#waiting.size >= waitingMax || !this.#child.connected) return done(undefined)
    const wanted: SocketWanted = { ...to, id: ++this.#idLast }
    this.#waiting.set(wanted.id, done)
    this.#child.send(wanted)
  }
}
