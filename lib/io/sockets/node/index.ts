// sockets/node: what other ports use of the real sockets port (port.ts): one request, and opening a socket.

export { exchange, fetchOnce, type Work } from './client.js'
export { Pipe } from './pipe.js'
export { openTcp } from './tcp.js'
export { openUdp } from './udp.js'
