// Exports the protocol of the I/O port that runs the simulated shell.

export * from './protocol.js'
