// Exports the port that checks the health of a gRPC server.

export { type GrpcHealthAnswer, type GrpcHealthProtocol, type GrpcHealthQuery, grpcChecksMax, grpcHealthPort } from './protocol.js'
