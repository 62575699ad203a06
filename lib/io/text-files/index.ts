// Exports the port that reads the text files in a directory.

export * from './protocol.js'
