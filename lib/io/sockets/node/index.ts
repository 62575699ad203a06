// Exports the parts of the sockets port (`port.ts`) that other ports use to send a request or open a socket.

export { type CancellableOperation, exchange, fetchOnce } from './client.js'
export { openTcp } from './open-tcp-listener.js'
export { Pipe } from './proxied-tcp-connection.js'
export { openUdp } from './udp-proxy-listener.js'
