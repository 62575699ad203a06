// Exports the protocol of the port that runs a JS module as a container.

export * from './protocol.js'
