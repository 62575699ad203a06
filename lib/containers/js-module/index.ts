// Exports the protocol of the I/O port that runs a JS module as a container.

export * from './protocol.js'
