// Exports the port that reads the trace of a running program.

export * from './protocol.js'
