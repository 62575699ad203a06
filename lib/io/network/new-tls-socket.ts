// Hands a TLS connection that kabuki has opened itself to Node's HTTP client.

import type { Duplex } from 'node:stream'

/**
 * In recent Node releases, a request fails with "socket hang up" if its socket has unread bytes, because on a reused
 * connection they could be a forged response. On a new TLS connection they are the server's handshake or session
 * tickets. This hides them until the next turn of the event loop, so a later reuse is still checked.
 */
export function asNewConnection(socket: Duplex): Duplex {
  const handle = (socket as { _handle?: { hasPendingRead?: () => boolean } | null })._handle
  if (handle?.hasPendingRead === undefined) return socket
  const { hasPendingRead } = handle
  handle.hasPendingRead = () => false
  setImmediate(() => Object.assign(handle, { hasPendingRead }))
  return socket
}
