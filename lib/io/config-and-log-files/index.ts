// Exports the port that reads and writes files at paths that the user specified.

export * from './protocol.js'
