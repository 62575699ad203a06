// The interface between a kubelet and a container runtime that is an actor, and the code that such runtimes share.

export { ActorRuntime, type ActorRuntimeContext, type ActorRuntimeOptions } from './actor-runtime.js'
export { LogBuffer, type LogLine, logBytesMax } from './log-buffer.js'
export { LogStream } from './log-stream.js'
export { LogWriter, type PodDiskProtocol, podDiskPort } from './pod-directories-protocol.js'
export { ProgramRuntime } from './program-runtime.js'
export * from './protocol.js'
export { RuncRuntime } from './runc-runtime.js'
export { simulatedPodDisks } from './simulated-pod-disk.js'
export { withTerminationMessage } from './termination-message.js'
