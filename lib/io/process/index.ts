// process: the port that tells what this process uses.

export * from './protocol.js'
