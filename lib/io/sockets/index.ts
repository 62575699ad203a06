// Exports the sockets port, which provides TCP, UDP and HTTP requests.

export { formatFetchError } from './fetch-error.js'
export {
  type AddressBlock,
  cidrContains,
  type Firewall,
  type FirewallRule,
  type Isolation,
  isAllowed,
  isBlockedByFirewall,
  isGateway,
  noFirewall,
  type PortSpan,
  probeClientByte
} from './firewall.js'
export { endToEndHeaders, fieldValues, type HeaderFields, type OutgoingHeaders } from './header-fields.js'
export { hostAlias } from './host-alias.js'
export {
  balancerHostPort,
  candidateHostPorts,
  hostPortMessage,
  portRemapOffset,
  privilegedPortMax,
  realNodePorts,
  remappedPortMessage,
  unavailableAddressMessage
} from './host-port-mapping.js'
export {
  type AddressAssignment,
  type FaultBypass,
  noPodTraffic,
  type PodTraffic
} from './pod-addresses-for-link-faults.js'
export * from './protocol.js'
export type { ListeningProtocol, ServerOptions } from './server-options.js'
export type { NatRule, NatTarget, NatUpdate } from './service-nat-rules.js'
export { type SimulatedServer, SimulatedSockets } from './sim.js'
export type { SimulatedConnection, SimulatedResponse, SimulatedRoute } from './sim-connection.js'
export { isFailure, type SimulatedNetwork, type SimulatedPeers } from './sim-network.js'
