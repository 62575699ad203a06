// Exports what a DNS server needs if it runs outside the actors.

export { datagramBytesOf, encodeResponse, messageBytesMax, readQuery } from './message.js'
export { handleConnection, handleDatagram, type QueryHandler } from './transports.js'
