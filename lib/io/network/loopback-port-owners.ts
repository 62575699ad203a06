// Records which cluster address each port of 127.0.0.1 stands for, on a system without other loopback addresses
// (macOS).
//
// A client cannot connect from its pod's address there. So it binds a source port and records its address under that
// port before it sends anything, and the server looks it up. A client without a record is a program of the host.

import type * as dgram from 'node:dgram'
import type * as net from 'node:net'
import { formatIp, parseIp } from '../../runtime/std/index.js'
import type { SocketAddress, Transport } from '../sockets/index.js'

const portCount = 65_536
const portMask = portCount - 1
/** A record has an IPv4 address, and a word with a generation number and a second port. */
const recordWords = 2
const tables = { TCP: 0, UDP: 1, listeners: 2 }
export const portOwnerWords = 3 * portCount * recordWords
/** A record outlives its socket, because a busy server may first notice a client that has already closed. */
const lingerMs = 5_000

const offsetOf = (table: keyof typeof tables, port: number): number => (tables[table] * portCount + port) * recordWords

export class LoopbackPortOwners {
  readonly #words: Int32Array

  constructor(words: Int32Array) {
    this.#words = words
  }

  /**
   * Call this before the socket is bound. A TCP socket must then connect with a `localAddress`, so that Node binds it
   * first.
   */
  recordClient(transport: Transport, socket: net.Socket | dgram.Socket, address: string, serverPort: number): void {
    const events: NodeJS.EventEmitter = socket
    events.prependOnceListener(transport === 'TCP' ? 'connectionAttempt' : 'listening', () => {
      const offset = offsetOf(transport, (socket.address() as net.AddressInfo).port)
      const state = this.#write(offset, { address, port: serverPort })
      const clear = (): void => void Atomics.compareExchange(this.#words, offset, state, state & ~portMask)
      events.once('close', () => setTimeout(clear, lingerMs).unref())
    })
  }

  /** The server's port must match too, because a host program may use the same source port for another server. */
  findClient(transport: Transport, clientPort: number, serverPort: number): string | undefined {
    const record = this.#read(offsetOf(transport, clientPort))
    return record?.port === serverPort ? record.address : undefined
  }

  recordListener(boundPort: number, requested: SocketAddress): void {
    this.#write(offsetOf('listeners', boundPort), requested)
  }

  /** Returns the TCP listener that bound this port last. It may have closed since. */
  findListener(boundPort: number): SocketAddress | undefined {
    return this.#read(offsetOf('listeners', boundPort))
  }

  #write(offset: number, { address, port }: SocketAddress): number {
    const state = ((Atomics.load(this.#words, offset) & ~portMask) + portCount) | port
    Atomics.store(this.#words, offset + 1, parseIp(address)?.[3] ?? 0)
    Atomics.store(this.#words, offset, state)
    return state
  }

  #read(offset: number): SocketAddress | undefined {
    const port = Atomics.load(this.#words, offset) & portMask
    return port === 0
      ? undefined
      : { address: formatIp([0, 0, 0xffff, Atomics.load(this.#words, offset + 1) >>> 0]), port }
  }
}
