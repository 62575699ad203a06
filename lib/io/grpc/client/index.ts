// Exports the shared gRPC client, built on node:http2. The grpc-client, grpc-health and local-grpc ports use it, and
// each maps failures to its own error codes.

export type { CallResult } from './call.js'
export { Channel } from './channel.js'
export { type ResponseStreamEvents, ResponseStreams } from './response-streams.js'
