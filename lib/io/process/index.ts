// process: the port that tells what this process uses.

export { type ProcessProtocol, type ProcessUsage, processPort } from './protocol.js'
