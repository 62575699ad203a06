// grpc-client: the port that calls a gRPC server.

export {
  type GrpcClientProtocol,
  type GrpcConnectionState,
  type GrpcConnectOptions,
  grpcCallsMax,
  grpcClientPort,
  grpcStreamMessagesMax,
  grpcStreamsMax
} from './protocol.js'
