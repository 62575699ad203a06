// UpgradeOffer: a request of HTTP/1.1 whose `Upgrade` a server may decline, and must then serve as any other (RFC 9110, 7.8).
//
// A Node server that has a listener for upgrades gives it the connection at every offer, with the body unread. Node 20 has no option to choose,
// but its parser goes by what the request says in `upgrade`.

import { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

let offering: typeof IncomingMessage | undefined

/** For a server's option `IncomingMessage`. Made when first asked for: a thread that serves nobody does not load `node:http`. */
export function offeringRequest(): typeof IncomingMessage {
  offering ??= class OfferingRequest extends IncomingMessage {
    /** Only declared: Node's constructor sets it before fields of this class would be there. */
    declare isOffered: boolean

    get upgrade(): boolean {
      return this.isOffered && (this.method === 'CONNECT' || (isTaken(this.headers) && isFree(this.socket)))
    }

    set upgrade(isOffered: boolean | null) {
      this.isOffered = isOffered === true
    }
  }
  return offering
}

/** HTTP/2 is agreed on by TLS (RFC 9113, 3.1). Passed on, `h2c` would carry further requests past whoever checks them. */
const isTaken = ({ upgrade = '', 'content-length': length = '0', 'transfer-encoding': coding }: IncomingMessage['headers']): boolean =>
  Number(length) === 0 && coding === undefined && !/\bh2c?\b/i.test(upgrade)

/** A connection cannot be given away while an earlier request waits for its answer. Node keeps that answer in this field. */
const isFree = (socket: Socket): boolean => !(socket as { _httpMessage?: unknown })._httpMessage

/**
 * For an answer other than 101 to a request whose connection Node has given away. After it `serveNext` gets the connection, if its client keeps
 * it; without one it is the last.
 */
export function responseOn(socket: Duplex, request: IncomingMessage, serveNext?: () => void): ServerResponse {
  const response = new ServerResponse(request)
  const isKept = serveNext !== undefined && request.httpVersion === '1.1' && !/\bclose\b/i.test(request.headers.connection ?? '')
  response.shouldKeepAlive = isKept
  response.assignSocket(socket as Socket)
  const drained = (): void => void response.emit('drain') // A server would tell it.
  socket.on('drain', drained)
  response.on('finish', () => {
    socket.off('drain', drained)
    if (!isKept) return void socket.end().resume() // Unread, the socket would never learn that its client has closed.
    response.detachSocket(socket as Socket)
    socket.removeAllListeners('pause').removeAllListeners('resume') // The server adds its own again.
    serveNext()
  })
  return response
}

/** `fields`: names and values in turn, as bytes. */
export function switchProtocols(socket: Duplex, fields: readonly string[]): void {
  const lines = Array.from({ length: fields.length / 2 }, (_, i) => `${fields[2 * i]}: ${fields[2 * i + 1]}\r\n`)
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`, 'latin1')
}
