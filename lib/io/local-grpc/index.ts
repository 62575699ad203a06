// Exports the port that makes gRPC calls over Unix sockets.

export { type LocalGrpcProtocol, type LocalSocket, localGrpcPort, localResponseBytesMax } from './protocol.js'
