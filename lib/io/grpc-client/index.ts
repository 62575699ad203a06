// grpc-client: the port that calls a gRPC server.

export {
  type GrpcClientProtocol,
  type GrpcConnectOptions,
  type GrpcUnaryCall,
  grpcCallsMax,
  grpcClientPort,
  grpcStreamsMax
} from './protocol.js'
