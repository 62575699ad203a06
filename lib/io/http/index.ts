// Exports the port that serves HTTP and the streaming protocols on top of it.

export * from './protocol.js'
export { createSimulatedHttpPort } from './sim.js'
export {
  bufferedInputBytesMax,
  commandExitStatus,
  type HttpRelayRequest,
  type HttpRelayResult,
  type HttpStreamsProtocol,
  type PortForwardRequest,
  type RequestedStreams,
  type SessionInput,
  type SessionRef
} from './upgrade-protocol.js'
