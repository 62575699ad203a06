// WebSocket: a connection whose client asked for it, once both have agreed. `ws` is loaded when the first one comes.

import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { WebSocket } from 'ws'

const messageBytesMax = 32 << 20

const protocolHeader = 'sec-websocket-protocol'
const slash = '~' // Stands for it: `ws` takes no name that is no token, as `SPDY/3.1+portforward.k8s.io` is none.

/** Speaks the first of the client's protocols that is known; none, if the client names none. */
export async function webSocket(request: IncomingMessage, connection: Duplex, known: readonly string[]): Promise<WebSocket> {
  const { WebSocketServer } = await import('ws')
  const handleProtocols = (protocols: Set<string>): string | false =>
    [...protocols].map(name => name.replaceAll(slash, '/')).find(name => known.includes(name)) ?? false
  const asked = request.headers[protocolHeader]
  if (asked !== undefined) request.headers[protocolHeader] = asked.replaceAll('/', slash)
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: messageBytesMax,
    autoPong: false,
    perMessageDeflate: false,
    handleProtocols
  })
  return new Promise(resolve =>
    server.handleUpgrade(request, connection, Buffer.alloc(0), socket => {
      socket.on('error', () => undefined) // `close` follows.
      answerPings(socket)
      resolve(socket)
    })
  )
}

/** One pong at a time, for the latest ping (RFC 6455, 5.5.3): those for a client that does not read would pile up. */
function answerPings(socket: WebSocket): void {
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
