// Serves connections and datagrams by passing each received chunk to the port's owner and sending its reply.
//
// Only the current chunk is held in memory. Further input waits in the socket, which applies backpressure to the
// client.

import type * as net from 'node:net'
import { setTimeout } from 'node:timers/promises'
import type { Network } from '../../network/index.js'
import type { HeardPiece, SocketAddress, SocketsHearer } from '../index.js'

type Answer = ReturnType<SocketsHearer['heard']>

const silence: Answer = { bytes: new Uint8Array(0), hangsUp: 'reset' }

export class Hearing {
  readonly #network: Network
  readonly #tell: (question: { readonly id: number; readonly piece: HeardPiece }) => void
  readonly #waiting = new Map<number, (answer: Answer) => void>()
  #idLast = 0

  /** `tell` must send the chunk to the port's owner, and then call `answered` with the reply. */
  constructor(network: Network, tell: (question: { readonly id: number; readonly piece: HeardPiece }) => void) {
    this.#network = network
    this.#tell = tell
  }

  /** `answer` is undefined if the owner did not reply. */
  answered(id: number, answer: Answer | undefined): void {
    const settle = this.#waiting.get(id)
    this.#waiting.delete(id)
    settle?.(answer ?? silence)
  }

  async datagram(piece: Omit<HeardPiece, 'connection' | 'transport' | 'isOver'>, reply: (bytes: Uint8Array) => void): Promise<void> {
    const { address: remoteAddress, port: remotePort } = piece.client
    const client = this.#network.clientOf({ remoteAddress, remotePort })
    const { bytes, hangsUp } = await this.#ask({ ...piece, client, connection: 0, transport: 'UDP', isOver: true })
    if (hangsUp !== 'reset') reply(bytes)
  }

  async connection(socket: net.Socket, listener: SocketAddress): Promise<void> {
    const client = this.#network.clientOf(socket)
    const connection = ++this.#idLast
    const say = async (bytes: Uint8Array, isOver: boolean): Promise<boolean> => {
      const answer = await this.#ask({ connection, transport: 'TCP', listener, client, bytes, isOver })
      if (answer.hangsUp === 'reset') socket.resetAndDestroy()
      else if (answer.hangsUp === true || (isOver && answer.goesOnAfterMs === undefined)) socket.end(answer.bytes)
      else if (answer.bytes.length > 0) socket.write(answer.bytes)
      if (answer.goesOnAfterMs !== undefined && !socket.destroyed && !socket.writableEnded) {
        await setTimeout(answer.goesOnAfterMs)
        return say(new Uint8Array(0), isOver)
      }
      return answer.hangsUp === undefined || answer.hangsUp === false
    }
    if (!(await say(new Uint8Array(0), false))) return void socket.resume() // Unread input would keep the socket open.
    try {
      for await (const bytes of socket) if (!(await say(new Uint8Array(bytes as Buffer), false))) return
      await say(new Uint8Array(0), true)
    } catch {
      // The client has disconnected.
    }
  }

  #ask(piece: HeardPiece): Promise<Answer> {
    return new Promise(resolve => {
      const id = ++this.#idLast
      this.#waiting.set(id, resolve)
      this.#tell({ id, piece })
    })
  }
}
