// Keeps an HTTPS server from dropping a connection whose next request arrives before the last response is written.
//
// Node then pauses its parser, to limit pipelined requests. But TLS still delivers the records that it has already
// read, and the paused parser fails on them with HPE_PAUSED. This also hits clients that do not pipeline, because a
// busy server can read the next request before it learns that its write has finished. It needs a response and a request
// of more than 16 KiB each.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** Node sets `_paused` before it emits the request, and pauses the parser afterwards if it is still set. */
type ServerSocket = Socket & { _paused?: boolean; readonly encrypted?: boolean }

const lastResumed = new WeakMap<Socket, ServerResponse>()

/**
 * Call this from the server's `request` listener. Node's limit still applies while another request waits in the
 * pipeline.
 */
export function keepReadingRequest(request: IncomingMessage, response: ServerResponse): void {
  const socket: ServerSocket = request.socket
  if (socket._paused !== true || socket.encrypted !== true) return
  const previous = lastResumed.get(socket)
  if (previous !== undefined && previous.socket === null && !previous.writableFinished) return
  lastResumed.set(socket, response)
  socket._paused = false
  socket.resume()
}
