// Performs the server side of the WebSocket handshake. The `ws` package is loaded on first use.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'

const messageBytesMax = 32 << 20

const protocolHeader = 'sec-websocket-protocol'
/**
 * This character temporarily replaces "/", because `ws` rejects protocol names that are not HTTP tokens, such as
 * `SPDY/3.1+portforward.k8s.io`.
 */
const slashPlaceholder = '~'

/** Selects the client's first subprotocol that we support, or no subprotocol if there is no match. */
export async function acceptWebSocket(
  request: IncomingMessage,
  connection: Duplex,
  supported: readonly string[]
): Promise<WebSocket> {
  const { WebSocketServer } = await import('ws')
  const handleProtocols = (protocols: Set<string>): string | false =>
    [...protocols].map(name => name.replaceAll(slashPlaceholder, '/')).find(name => supported.includes(name)) ?? false
  const offered = request.headers[protocolHeader]
  if (offered !== undefined) request.headers[protocolHeader] = offered.replaceAll('/', slashPlaceholder)
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: messageBytesMax,
    autoPong: false,
    perMessageDeflate: false,
    handleProtocols
  })
  return new Promise(resolve =>
    server.handleUpgrade(request, connection, Buffer.alloc(0), socket => {
      socket.on('error', () => undefined) // The `close` event follows and handles the failure.
      respondToPings(socket)
      resolve(socket)
    })
  )
}

/**
 * Sends one pong at a time, for the latest ping only (RFC 6455, 5.5.3). Pongs would otherwise pile up for a client that
 * does not read.
 */
function respondToPings(socket: WebSocket): void {
  let isSending = false
  let latest: Buffer | undefined
  const send = (): void => {
    const payload = latest
    latest = undefined
    isSending = payload !== undefined
    if (payload !== undefined) socket.pong(payload, false, send)
  }
  socket.on('ping', (payload: Buffer) => {
    latest = payload
    if (!isSending) send()
  })
}
