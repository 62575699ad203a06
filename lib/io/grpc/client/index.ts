// client: the one gRPC client, on node:http2. The ports grpc-client, grpc-health and local-grpc stand on it, each with its own words for failures.

export { type AnswerNotices, AnswerStreams } from './answer-streams.js'
export type { Ending } from './call.js'
export { Channel } from './channel.js'
