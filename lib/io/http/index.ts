// Exports the port that serves HTTP and the streaming protocols on top of it.

export * from './protocol.js'
export { httpPortOf } from './sim.js'
export {
  type ConversationRef,
  conclusionOf,
  type Heard,
  type HttpForward,
  type HttpRelay,
  type HttpRelayed,
  type HttpStreamsProtocol,
  heardBytesMax,
  type WantedStreams
} from './streams.js'
