// The control port, through which an actor sends a running cluster the same requests as CLI commands do.

export * from './protocol.js'
