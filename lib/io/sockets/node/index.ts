// sockets/node: the sockets port on real sockets.

export { exchange, fetchOnce, type Work } from './client.js'
export { openTcp } from './port.js'
export { openUdp } from './udp.js'
