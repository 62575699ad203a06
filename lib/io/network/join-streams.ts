// Joins two streams in both directions. Backpressure and half-closes are passed on, and when one side breaks, the other
// is aborted.

import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

export function joinStreams<S extends Duplex>(
  first: S,
  second: S,
  abort: (stream: S) => unknown = stream => stream.destroy()
): void {
  for (const from of [first, second]) {
    const to = from === first ? second : first
    from.on('error', () => abort(to)).on('close', () => (from.readableEnded && from.writableFinished) || abort(to))
    from.pipe(to)
    if (from.destroyed) abort(to)
  }
}

export function joinSockets(first: Socket, second: Socket): void {
  first.allowHalfOpen = second.allowHalfOpen = true
  joinStreams(first, second, resetSocket)
}

export function resetSocket(socket: Socket): void {
  // libuv does not reset a socket that it is shutting down, and Node then never closes it. Such a socket has sent all
  // its data.
  const isShuttingDown = socket.writableEnded && socket.writableLength === 0 && !socket.writableFinished
  if (socket.destroyed || socket.connecting || isShuttingDown) socket.destroy()
  else socket.resetAndDestroy()
}
