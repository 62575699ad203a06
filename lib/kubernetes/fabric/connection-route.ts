// Describes a new connection as the socket I/O layer (`socketsPort`) reports it, and the route that the fabric replies
// with.

import type { Destination, SocketAddress, SocketsOwner } from '../../io/sockets/index.js'

export type IncomingConnection = Parameters<SocketsOwner['connection']>[0]

/** The endpoints to try, in order. If there are none, the connection is refused. */
export type ConnectionRoute = ReturnType<SocketsOwner['connection']>

/** The API servers and the dashboard listen like any program on the host, so they are not in the address table. */
export const toHostDestination = (address: SocketAddress): Destination => ({
  ...address,
  allowsHost: true,
  isOwn: true
})
