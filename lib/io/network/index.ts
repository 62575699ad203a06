// Exports the networking code that the real ports share, for addresses, binding, connecting and TLS trust.

export { AddressTable, addressTableBytes, loopback } from './address-table.js'
export { allowHostPorts } from './allowed-ports.js'
export { bind, type TryBind } from './bind.js'
export { carryConnection, carryDatagram, type Route } from './faulty-traffic.js'
export { placeForeign } from './foreign-machines.js'
export { octetFirst, octetLast } from './host-addresses.js'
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
export { encoded, fieldsOf } from './http-fields.js'
export { joinSockets, joinStreams, resetSocket } from './join.js'
export { acceptedBy, closed, Listeners, opened, resetLimits } from './listening.js'
export {
  type Carry,
  connectTimeoutMs,
  faultOf,
  firewallName,
  hostNetworkName,
  isCut,
  movedName,
  Network,
  natName,
  noFinalStatus,
  refusalOf,
  setFirewall,
  socketError,
  type Way
} from './network.js'
export { connectionOf, type Served, serveOnHost } from './on-host.js'
export { afterPartition, synTimeoutMs } from './partitions.js'
export { type ClaimedPort, claimProgramPort, holdDatagrams, isPortFree } from './port-claims.js'
export { assignmentName, bypassName, placeServers, trafficName } from './routes.js'
export { signedPeer } from './signature-chain.js'
export { distrustOf, trusting } from './trust.js'
