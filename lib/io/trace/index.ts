// trace: the port that reads the trace of a running program.

export { type TraceProtocol, tracePort } from './protocol.js'
