// Exports the networking code that the Node.js implementations of the I/O ports share, for addresses, binding,
// connecting and TLS trust.

export { AddressTable, addressTableBytes, loopback } from './address-table.js'
export { allowHostPorts } from './allowed-host-ports.js'
export { bind, type TryBind } from './bind.js'
export { afterPartition, synTimeoutMs } from './connect-during-partition.js'
export { publishExternalMachines } from './external-machines-with-link-faults.js'
export { octetFirst, octetLast } from './host-addresses.js'
export { hostDatagramRoute } from './host-client-link-faults.js'
export { connectionOptionsFor, type ExposedListener, serveOnHost } from './host-exposure.js'
export { type ClaimedPort, claimProgramPort, holdUdpPort, isPortFree } from './host-port-reservations.js'
export {
  dialHost,
  type HostListenRequest,
  hasOwnNetwork,
  listenOnHost,
  type RelayReply,
  type RelayRequest,
  readLine,
  runOnHost,
  useRelay
} from './host-relay.js'
export { encodeHeaders, readHeaderFields } from './http-header-encoding.js'
export { joinSockets, joinStreams, resetSocket } from './join-streams.js'
export {
  assignmentName,
  bypassName,
  publishServerMachines,
  stoppedNodesName,
  trafficName
} from './link-fault-lookup.js'
export { applyFaultsToDatagram, applyFaultsToOutgoing, type RouteConditions } from './link-faults.js'
export { Listeners, registerListener, resetLimits, trackConnections, unregisterListener } from './listeners.js'
export {
  type ApplyFaults,
  connectTimeoutMs,
  type DialTarget,
  dialError,
  errorToRejection,
  firewallName,
  hostNetworkName,
  informationalStatusError,
  isCut,
  movedListenersPrefix,
  Network,
  natName,
  setFirewall,
  socketError
} from './network.js'
export { asNewConnection } from './new-tls-socket.js'
export { reuseCloseError } from './reuse-error-for-closed-streams.js'
export { normalizeCertificateError, tlsOptionsFor } from './tls-trust.js'
export { verifyPeerChain } from './verify-certificate-chain.js'
