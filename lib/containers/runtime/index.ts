// runtime: how a kubelet talks to a container runtime that is an actor.

export { LogBuffer } from './log-buffer.js'
export { LogStream } from './log-stream.js'
export * from './protocol.js'
export { withMessage } from './termination-message.js'
