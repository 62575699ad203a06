// Exports the protocol of the port that runs the simulated shell.

export * from './protocol.js'
