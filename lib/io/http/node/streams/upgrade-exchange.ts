// Represents a request for a protocol upgrade. It either gets a normal response or has its connection taken over. If
// the client asked for WebSocket, a streaming response such as a watch or a log is sent as one message per chunk or per
// line of JSON (apiserver's wsstream).

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { SentHeaders } from '../../../sockets/index.js'
import { type ExchangeEvents, Http1Exchange } from '../exchange.js'
import { responseOn, switchProtocols } from '../upgrade-offer.js'
import { Messages } from './messages.js'

export class UpgradeExchange extends Http1Exchange {
  readonly request: IncomingMessage
  readonly #response: ServerResponse
  readonly #socket: Duplex
  #messages: Messages | undefined

  /** `head` holds the bytes that the client sent after its request. */
  constructor(id: number, request: IncomingMessage, socket: Duplex, head: Buffer, events: ExchangeEvents) {
    const response = responseOn(socket, request)
    super(id, request, response, 0, { leftBytes: 0 }, events)
    this.request = request
    this.#response = response
    this.#socket = socket
    if (head.length > 0) socket.unshift(head)
    socket.on('error', () => undefined)
    socket.on('close', () => this.gone())
    this.received()
  }

  override begin(status: number, headers: SentHeaders): void {
    if (status !== 200 || this.request.headers.upgrade?.toLowerCase() !== 'websocket') return super.begin(status, headers)
    this.#messages = new Messages(this.request, this.bare(), String(headers['content-type']).startsWith('application/json'))
  }

  override get bufferedBytes(): number {
    return this.#messages?.waitingBytes ?? super.bufferedBytes
  }

  override write(bytes: Uint8Array): boolean {
    return this.#messages?.write(bytes) ?? super.write(bytes)
  }

  override end(): void {
    if (this.#messages === undefined) super.end()
    else this.#messages.end()
  }

  override onDrained(drained: () => void): void {
    if (this.#messages === undefined) super.onDrained(drained)
    else this.#messages.onDrained(drained)
  }

  /** Takes over the raw connection. The caller must write the response itself. */
  bare(): Duplex {
    this.answered = true
    this.#response.detachSocket(this.#socket as Socket)
    return this.#socket
  }

  /** Sends a 101 response and returns the connection. `fields` alternates header names and values. */
  take(fields: readonly string[]): Duplex {
    const socket = this.bare()
    switchProtocols(socket, fields)
    return socket
  }
}
