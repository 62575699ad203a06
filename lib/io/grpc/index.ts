// grpc: the port that serves gRPC.

export {
  bufferedMessageBytesMax,
  frameHeaderBytes,
  type GrpcCall,
  type GrpcListenOptions,
  type GrpcOwner,
  type GrpcProtocol,
  type GrpcStatus,
  grpcCodes,
  grpcPort,
  writeFrameHeader
} from './protocol.js'
