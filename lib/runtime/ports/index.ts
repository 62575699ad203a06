// ports: the protocols of the outside world. Each has a real (lib/runtime/host/ports) and a simulated (lib/runtime/sim) implementation.

export {
  type AddressGround,
  apiserverAddress,
  apiserverName,
  balancerPrefixes,
  nodePrefix,
  nodePrefixes,
  rangePlaces,
  serviceAddress,
  serviceRanges,
  withTwin
} from './cluster-addresses.js'
export { type ControlCall, type ControlProtocol, controlPort } from './control.js'
export {
  type DiskProtocol,
  disk,
  type FilePart,
  filePartBytesMax,
  invalid,
  ioError,
  isFileName,
  type Mark,
  noSpace,
  type Segment,
  sectorBytes,
  someMark
} from './disk.js'
export {
  addressOfReverse,
  type DnsAnswer,
  type DnsOwner,
  type DnsProtocol,
  type DnsQuestion,
  type DnsRecord,
  dnsPort,
  dnsPriority,
  dnsSoaTimes,
  dnsTtlSeconds,
  reverseNameOf
} from './dns.js'
export {
  type AddressBlock,
  contains,
  type Firewall,
  type FirewallRule,
  type Isolation,
  isKeptOut,
  noFirewall,
  type PortSpan
} from './fences.js'
export { fetchFault } from './fetch-fault.js'
export { type FoldersProtocol, foldersPort } from './folders.js'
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
} from './grpc.js'
export {
  type GrpcClientProtocol,
  type GrpcConnectionState,
  type GrpcConnectOptions,
  type GrpcStreamCall,
  type GrpcUnaryCall,
  grpcCallsMax,
  grpcClientPort,
  grpcStreamMessagesMax,
  grpcStreamsMax
} from './grpc-client.js'
export { type GrpcHealthAnswer, type GrpcHealthProtocol, type GrpcHealthQuery, grpcChecksMax, grpcHealthPort } from './grpc-health.js'
export { endToEnd, fieldValues, type HeaderFields, type SentHeaders } from './header-fields.js'
export { hostPorts, movedBy, movedText, strandedText } from './host-port.js'
export {
  bufferedBytesMax,
  type HttpListenOptions,
  type HttpOwner,
  type HttpProtocol,
  type HttpRequest,
  type HttpResponse,
  httpPort
} from './http.js'
export {
  type ConversationRef,
  type Heard,
  type HttpRelay,
  type HttpStreamsProtocol,
  heardBytesMax,
  type WantedStreams
} from './http-streams.js'
export {
  type LocalGrpcCall,
  type LocalGrpcProtocol,
  type LocalSocket,
  localAnswerBytesMax,
  localGrpcPort,
  localMessagesMax
} from './local-grpc.js'
export { type TextFile, type TextFilesProtocol, textFileBytesMax, textFilesMax, textFilesPort } from './manifests.js'
export {
  type ModuleMount,
  type ModuleOwner,
  type ModuleProtocol,
  type ModuleRun,
  type ModuleVolume,
  modulePort,
  type PodIdentity
} from './module.js'
export { type LogRotation, type NamedFilesProtocol, namedFileBytesMax, namedFilesPort } from './named-files.js'
export { addressIn, isNodeAddress, nodeAddressIn, nodeAddressOf, placeOf, prefixOf } from './node-address.js'
export { type ProcessProtocol, type ProcessUsage, processPort } from './process.js'
export { namesToTry, type Resolving, readResolvConf } from './resolv-conf.js'
export { type ResourcesProtocol, resourcesPort } from './resources.js'
export {
  type Asked,
  type Canary,
  type Cors,
  cookieOf,
  corsHeaders,
  isForCanary,
  type OwnAnswer,
  ownAnswer,
  type RouteOptions
} from './route-manners.js'
export {
  askedOf,
  closest,
  type RoutedCertificate,
  type RoutedHost,
  type RoutedPath,
  type RouterProtocol,
  type RouteTable,
  routeOf,
  routerPort
} from './router.js'
export {
  type CertificateFacts,
  type CertificateName,
  type CertificateOrder,
  type CertificateSubject,
  type Cipher,
  type CryptoProtocol,
  cryptoPort,
  type ExaminedCertificate,
  hashesMax,
  type IssuedCertificate,
  type IssueOrder,
  type PublicKey,
  type SealOrder,
  type SealPiece,
  type SignedOrder,
  type SubjectPart,
  tokenLength,
  tokenLetters
} from './secrets.js'
export {
  type CalledProgram,
  type ContainerNeighbour,
  execOutputBytesMax,
  lastWordsBytesMax,
  type OpenedVolume,
  type ProgramCall,
  type ProgramEnd,
  type ProvidedPlace,
  type ShellEntry,
  type ShellExec,
  type ShellExit,
  type ShellFiles,
  type ShellMount,
  type ShellOwner,
  type ShellProtocol,
  type ShellResult,
  type ShellRun,
  type ShellSignal,
  type ShellTalk,
  type ShellVolume,
  type ShellWrite,
  shellPort
} from './shell.js'
export {
  connectionsMax,
  type Destination,
  decisionTimeoutMs,
  type ExchangeRequest,
  endpointAt,
  type FetchRequest,
  type FetchResponse,
  type HeardPiece,
  type Listener,
  type ListenOptions,
  type RangePlace,
  type SocketAddress,
  type SocketsHearer,
  type SocketsMetrics,
  type SocketsOwner,
  type SocketsProtocol,
  socketsPort,
  type Transport,
  type Trust
} from './sockets.js'
export { type TraceProtocol, tracePort } from './trace.js'
