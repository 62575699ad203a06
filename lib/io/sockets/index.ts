// Exports the sockets port, which provides TCP, UDP and HTTP requests.

export { fetchFault } from './fetch-fault.js'
export {
  type AddressBlock,
  contains,
  type Firewall,
  type FirewallRule,
  type Isolation,
  isAllowed,
  isGateway,
  isKeptOut,
  noFirewall,
  type PortSpan,
  probeClientByte
} from './firewall.js'
export { endToEnd, fieldValues, type HeaderFields, type SentHeaders } from './header-fields.js'
export { hostAlias } from './host-alias.js'
export { hostPorts, hostPortText, movedBy, movedText, privilegedMax, realNodePorts, strandedText } from './host-port.js'
export type { ListeningProtocol, ServerOptions } from './listening.js'
export type { NatRule, NatTarget, NatUpdate } from './nat.js'
export { type AddressAssignment, type Bypass, noPodTraffic, type PodTraffic } from './pod-traffic.js'
export * from './protocol.js'
export { type SimulatedServer, SimulatedSockets } from './sim.js'
