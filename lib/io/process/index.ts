// Exports the port that reports this process's resource usage.

export * from './protocol.js'
