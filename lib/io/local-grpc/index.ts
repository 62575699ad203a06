// Exports the port that makes gRPC calls over Unix sockets.

export { type LocalGrpcProtocol, type LocalSocket, localAnswerBytesMax, localGrpcPort } from './protocol.js'
