// local-grpc: the port that speaks gRPC over Unix sockets.

export { type LocalGrpcProtocol, type LocalSocket, localAnswerBytesMax, localGrpcPort } from './protocol.js'
