// http/node: the http port on real sockets: HTTP/1.1, HTTP/2, WebSocket and SPDY.

export { join } from './streams/forwarding.js'
export { offeringRequest, responseOn, switchProtocols } from './upgrade-offer.js'
