// grpc-health: the port that asks a gRPC server for its health.

export { type GrpcHealthAnswer, type GrpcHealthProtocol, type GrpcHealthQuery, grpcChecksMax, grpcHealthPort } from './protocol.js'
