// Exports the port that creates and removes directories on the host.

export * from './protocol.js'
