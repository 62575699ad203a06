// Exports the port that checks the health of a gRPC server.

export {
  type GrpcHealthProtocol,
  type GrpcHealthQuery,
  type GrpcHealthResponse,
  grpcChecksMax,
  grpcHealthPort
} from './protocol.js'
