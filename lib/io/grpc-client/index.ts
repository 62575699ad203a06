// Exports the port that calls gRPC servers.

export {
  type GrpcClientProtocol,
  type GrpcConnectOptions,
  type GrpcUnaryCall,
  grpcCallsMax,
  grpcClientPort,
  grpcStreamsMax
} from './protocol.js'
