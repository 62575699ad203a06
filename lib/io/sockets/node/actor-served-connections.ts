// Serves connections and datagrams by passing each received chunk to the port's owner and sending its reply.
//
// Only the current chunk is held in memory. Further input waits in the socket, which applies backpressure to the
// client.

import type * as net from 'node:net'
import { setTimeout } from 'node:timers/promises'
import type { Network } from '../../network/index.js'
import type { ReceivedChunk, SocketAddress, SocketDataHandler } from '../index.js'

type OwnerReply = ReturnType<SocketDataHandler['heard']>

const resetReply: OwnerReply = { bytes: new Uint8Array(0), hangsUp: 'reset' }

export class OwnerResponder {
  readonly network: Network
  readonly #askOwner: (request: { readonly id: number; readonly piece: ReceivedChunk }) => void
  readonly #waiting = new Map<number, (ownerReply: OwnerReply) => void>()
  #lastId = 0

  /** `askOwner` must send the chunk to the port's owner, and then call `handleReply` with the reply. */
  constructor(network: Network, askOwner: (request: { readonly id: number; readonly piece: ReceivedChunk }) => void) {
    this.network = network
    this.#askOwner = askOwner
  }

  /** `ownerReply` is undefined if the owner did not reply. */
  handleReply(id: number, ownerReply: OwnerReply | undefined): void {
    const settle = this.#waiting.get(id)
    this.#waiting.delete(id)
    settle?.(ownerReply ?? resetReply)
  }

  async serveDatagram(
    chunk: Omit<ReceivedChunk, 'connection' | 'transport' | 'isOver'>,
    reply: (bytes: Uint8Array) => void
  ): Promise<void> {
    const { bytes, hangsUp } = await this.#ask({ ...chunk, connection: 0, transport: 'UDP', isOver: true })
    if (hangsUp !== 'reset') reply(bytes)
  }

  async serveConnection(socket: net.Socket, listener: SocketAddress): Promise<void> {
    const client = this.network.clientOf(socket)
    const connection = ++this.#lastId
    const handleChunk = async (bytes: Uint8Array, isOver: boolean): Promise<boolean> => {
      const ownerReply = await this.#ask({ connection, transport: 'TCP', listener, client, bytes, isOver })
      if (ownerReply.hangsUp === 'reset') socket.resetAndDestroy()
      else if (ownerReply.hangsUp === true || (isOver && ownerReply.goesOnAfterMs === undefined))
        socket.end(ownerReply.bytes)
      else if (ownerReply.bytes.length > 0) socket.write(ownerReply.bytes)
      if (ownerReply.goesOnAfterMs !== undefined && !socket.destroyed && !socket.writableEnded) {
        await setTimeout(ownerReply.goesOnAfterMs)
        return handleChunk(new Uint8Array(0), isOver)
      }
      return ownerReply.hangsUp === undefined || ownerReply.hangsUp === false
    }
    // Unread input would keep the socket open.
    if (!(await handleChunk(new Uint8Array(0), false))) return void socket.resume()
    try {
      for await (const bytes of socket) if (!(await handleChunk(new Uint8Array(bytes as Buffer), false))) return
      await handleChunk(new Uint8Array(0), true)
    } catch {
      // The client has disconnected.
    }
  }

  #ask(chunk: ReceivedChunk): Promise<OwnerReply> {
    return new Promise(resolve => {
      const id = ++this.#lastId
      this.#waiting.set(id, resolve)
      this.#askOwner({ id, piece: chunk })
    })
  }
}
