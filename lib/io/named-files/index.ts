// named-files: the port that reads and writes files which the user has named.

export * from './protocol.js'
