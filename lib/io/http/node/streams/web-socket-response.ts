// Sends a streaming response as WebSocket messages.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'
import { acceptWebSocket } from './web-socket.js'

const textProtocol = 'base64.binary.k8s.io'
const protocols = ['binary.k8s.io', textProtocol]
const normalClosure = 1000
const highWaterMarkBytes = 64 << 10 // Writers only have to wait once this much is buffered.

export class WebSocketResponse {
  bufferedBytes = 0
  readonly #splitsLines: boolean
  readonly #socket: Promise<WebSocket>
  #drained: (() => void)[] = []

  /** If `splitsLines` is set, each line is sent as its own text message. */
  constructor(request: IncomingMessage, connection: Duplex, splitsLines: boolean) {
    this.#splitsLines = splitsLines
    this.#socket = acceptWebSocket(request, connection, protocols)
    connection.on('close', () => this.#markSent(this.bufferedBytes))
  }

  /** Returns false if the caller should wait for the client to catch up. */
  write(bytes: Uint8Array): boolean {
    this.bufferedBytes += bytes.length
    void this.#socket.then(socket => {
      let remaining = bytes.length
      const isText = this.#splitsLines || socket.protocol === textProtocol
      const messages = this.#splitsLines
        ? Buffer.from(bytes)
            .toString()
            .split(/(?<=\n)/)
        : [isText ? Buffer.from(bytes).toString('base64') : bytes]
      const sent = (): void => {
        if (--remaining === 0) this.#markSent(bytes.length)
      }
      remaining = messages.length
      for (const message of messages) socket.send(message, { binary: !isText }, sent)
    })
    return this.bufferedBytes < highWaterMarkBytes
  }

  end(): void {
    void this.#socket.then(socket => socket.close(normalClosure))
  }

  onDrained(drained: () => void): void {
    this.#drained.push(drained)
  }

  #markSent(bytes: number): void {
    this.bufferedBytes = Math.max(0, this.bufferedBytes - bytes)
    if (this.bufferedBytes < highWaterMarkBytes) for (const drained of this.#drained.splice(0)) drained()
  }
}
