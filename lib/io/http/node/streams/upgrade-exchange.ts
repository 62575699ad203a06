// Represents a request for a protocol upgrade. It either gets a normal response or has its connection taken over. If
// the client asked for WebSocket, a streaming response such as a watch or a log is sent as one message per chunk or per
// line of JSON (apiserver's wsstream).

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { OutgoingHeaders } from '../../../sockets/index.js'
import { createResponseOnSocket, switchProtocols } from '../decline-upgrade.js'
import { type ExchangeEvents, Http1Exchange } from '../exchange.js'
import { WebSocketResponse } from './web-socket-response.js'

export class UpgradeExchange extends Http1Exchange {
  readonly request: IncomingMessage
  readonly #response: ServerResponse
  readonly #socket: Duplex
  #webSocketResponse: WebSocketResponse | undefined

  /** `head` holds the bytes that the client sent after its request. */
  constructor(id: number, request: IncomingMessage, socket: Duplex, head: Buffer, events: ExchangeEvents) {
    const response = createResponseOnSocket(socket, request)
    super(id, request, response, 0, { remainingBytes: 0 }, events)
    this.request = request
    this.#response = response
    this.#socket = socket
    if (head.length > 0) socket.unshift(head)
    socket.on('error', () => undefined)
    socket.on('close', () => this.handleClose())
    this.completeRequest()
  }

  override begin(status: number, headers: OutgoingHeaders): void {
    if (status !== 200 || this.request.headers.upgrade?.toLowerCase() !== 'websocket')
      return super.begin(status, headers)
    this.#webSocketResponse = new WebSocketResponse(
      this.request,
      this.hijack(),
      String(headers['content-type']).startsWith('application/json')
    )
  }

  override get bufferedBytes(): number {
    return this.#webSocketResponse?.bufferedBytes ?? super.bufferedBytes
  }

  override write(bytes: Uint8Array): boolean {
    return this.#webSocketResponse?.write(bytes) ?? super.write(bytes)
  }

  override end(): void {
    if (this.#webSocketResponse === undefined) super.end()
    else this.#webSocketResponse.end()
  }

  override onDrained(drained: () => void): void {
    if (this.#webSocketResponse === undefined) super.onDrained(drained)
    else this.#webSocketResponse.onDrained(drained)
  }

  /** Takes over the raw connection. The caller must write the response itself. */
  hijack(): Duplex {
    this.responded = true
    this.#response.detachSocket(this.#socket as Socket)
    return this.#socket
  }

  /** Sends a 101 response and returns the connection. `fields` alternates header names and values. */
  acceptUpgrade(fields: readonly string[]): Duplex {
    const socket = this.hijack()
    switchProtocols(socket, fields)
    return socket
  }
}
