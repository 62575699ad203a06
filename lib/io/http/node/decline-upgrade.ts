// Lets an HTTP/1.1 server decline a request's `Upgrade` header and serve the request normally (RFC 9110, 7.8).

import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** The `shouldUpgradeCallback` of a server. */
export const shouldUpgrade = ({ headers, socket }: IncomingMessage): boolean =>
  isUpgradeAllowed(headers) && hasNoPendingResponse(socket)

/**
 * HTTP/2 is negotiated through TLS (RFC 9113, 3.1). A relayed `h2c` upgrade would let later requests bypass the
 * server's checks.
 */
const isUpgradeAllowed = ({
  upgrade = '',
  'content-length': length = '0',
  'transfer-encoding': coding
}: IncomingMessage['headers']): boolean => Number(length) === 0 && coding === undefined && !/\bh2c?\b/i.test(upgrade)

/**
 * A connection cannot be upgraded while an earlier request waits for its response. Node stores that response in
 * `_httpMessage`.
 */
const hasNoPendingResponse = (socket: Socket): boolean => !(socket as { _httpMessage?: unknown })._httpMessage

/**
 * Creates a response other than 101 on a connection that Node has already released for an upgrade. Afterwards
 * `serveNext` takes over the connection if the client wants keep-alive. Otherwise, or without `serveNext`, the
 * connection is closed.
 */
export function createResponseOnSocket(
  socket: Duplex,
  request: IncomingMessage,
  serveNext?: () => void
): ServerResponse {
  const response = new ServerResponse(request)
  const isKeepAlive =
    serveNext !== undefined && request.httpVersion === '1.1' && !/\bclose\b/i.test(request.headers.connection ?? '')
  response.shouldKeepAlive = isKeepAlive
  response.assignSocket(socket as Socket)
  const drained = (): void => void response.emit('drain') // Normally Node's server forwards this event.
  socket.on('drain', drained)
  response.on('finish', () => {
    socket.off('drain', drained)
    // Keep reading, or the socket would never notice that the client has closed.
    if (!isKeepAlive) return void socket.end().resume()
    response.detachSocket(socket as Socket)
    socket.removeAllListeners('pause').removeAllListeners('resume') // The server adds its own listeners again.
    serveNext()
  })
  return response
}

/** Writes the 101 response. `fields` alternates header names and values, with one byte per character. */
export function switchProtocols(socket: Duplex, fields: readonly string[]): void {
  const lines = Array.from({ length: fields.length / 2 }, (_, i) => `${fields[2 * i]}: ${fields[2 * i + 1]}\r\n`)
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`, 'latin1')
}
