// Exports the port that serves gRPC.

export { FrameReader, frameHeaderBytes, frameOf, writeFrameHeader } from './frames.js'
export * from './protocol.js'
