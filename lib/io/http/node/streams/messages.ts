// Sends a streaming response as WebSocket messages.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'
import { webSocket } from './web-socket.js'

const textProtocol = 'base64.binary.k8s.io'
const protocols = ['binary.k8s.io', textProtocol]
const normalClosure = 1000
const roomBytes = 64 << 10 // Writers only have to wait once this much is buffered.

export class Messages {
  waitingBytes = 0
  readonly #isLines: boolean
  readonly #socket: Promise<WebSocket>
  #drained: (() => void)[] = []

  /** If `isLines` is set, each line is sent as its own text message. */
  constructor(request: IncomingMessage, connection: Duplex, isLines: boolean) {
    this.#isLines = isLines
    this.#socket = webSocket(request, connection, protocols)
    connection.on('close', () => this.#took(this.waitingBytes))
  }

  /** Returns false if the caller should wait for the client to catch up. */
  write(bytes: Uint8Array): boolean {
    this.waitingBytes += bytes.length
    void this.#socket.then(socket => {
      let left = bytes.length
      const isText = this.#isLines || socket.protocol === textProtocol
      const pieces = this.#isLines
        ? Buffer.from(bytes)
            .toString()
            .split(/(?<=\n)/)
        : [isText ? Buffer.from(bytes).toString('base64') : bytes]
      const sent = (): void => {
        if (--left === 0) this.#took(bytes.length)
      }
      left = pieces.length
      for (const piece of pieces) socket.send(piece, { binary: !isText }, sent)
    })
    return this.waitingBytes < roomBytes
  }

  end(): void {
    void this.#socket.then(socket => socket.close(normalClosure))
  }

  onDrained(drained: () => void): void {
    this.#drained.push(drained)
  }

  #took(bytes: number): void {
    this.waitingBytes = Math.max(0, this.waitingBytes - bytes)
    if (this.waitingBytes < roomBytes) for (const drained of this.#drained.splice(0)) drained()
  }
}
