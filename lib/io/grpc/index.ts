// grpc: the port that serves gRPC.

export * from './protocol.js'
