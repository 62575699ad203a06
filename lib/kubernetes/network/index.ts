// Exports the address layout of a cluster and the protocol of its Ingress router.

export { clusterPodRange, hostAlias } from '../../io/sockets/index.js'
export { advertisedFault, membersMax, realNodeRange, realNodesMax, simulatedPrefix, standInRange } from './advertised.js'
export {
  type AddressGround,
  apiserverAddress,
  apiserverName,
  balancerPrefixes,
  balancerRange,
  dnsAddress,
  machineRanges,
  nodePrefix,
  nodePrefixes,
  rangePlaces,
  routedFault,
  routedRanges,
  serviceAddress,
  serviceRanges,
  uplinkRange,
  withTwin
} from './cluster-addresses.js'
export { endpointAt } from './endpoint.js'
export { hostLinkName } from './host-link.js'
export * from './ingress-router/protocol.js'
export {
  type Asked,
  type Canary,
  cookieOf,
  corsHeaders,
  isForCanary,
  type OwnAnswer,
  ownAnswer,
  type RouteOptions
} from './ingress-router/route-options.js'
export { addressIn, hostPortAddresses, nodeAddressIn, nodeAddressOf, placeOf, prefixOf } from './node-address.js'
export {
  lowPortsCommand,
  type NetworkStatus,
  networkGaps,
  type RoutedNode,
  routeCommands,
  routedMachines
} from './routes.js'
