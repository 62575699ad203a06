// sockets: the port for TCP, UDP and HTTP requests.

export { fetchFault } from './fetch-fault.js'
export {
  type AddressBlock,
  contains,
  type Firewall,
  type FirewallRule,
  type Isolation,
  isGateway,
  isKeptOut,
  noFirewall,
  type PortSpan
} from './firewall.js'
export { endToEnd, fieldValues, type HeaderFields, type SentHeaders } from './header-fields.js'
export { hostPorts, movedBy, movedText, strandedText } from './host-port.js'
export type { ListeningProtocol, ServerOptions } from './listening.js'
export {
  connectionsMax,
  type Destination,
  decisionTimeoutMs,
  type ExchangeRequest,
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
} from './protocol.js'
export { type SimulatedServer, SimulatedSockets } from './sim.js'
