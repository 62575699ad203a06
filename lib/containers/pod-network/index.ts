// Generates the `ip` and `nft` commands for the network of real pods, and forwards their host ports.

export { type ClientSocketsProtocol, clientSocketsPort } from './connect-from-network-namespaces.js'
export { delayOf, type FaultedNetwork, faultRules } from './fault-rules.js'
export { HostPorts } from './host-ports.js'
export { type FaultedLink, LinkMap } from './link-fault-lookups.js'
export { hostNetworkRules, type SocketCgroup } from './mark-host-network-connections.js'
export { batchesOf, transactionsOf } from './nft.js'
export {
  finalizeFrame,
  isTcp,
  keepaliveFrame,
  tagOf,
  tunnelDevice,
  tunnelRemote,
  tunnelRemoval,
  tunnelRoutes,
  tunnelRules,
  tunnelSocket,
  tunnelSysctls
} from './packet-fault-tunnel.js'
export {
  clusterRoutes,
  clusterRules,
  clusterSysctls,
  type NetworkRanges,
  type PodLink,
  podLink,
  podRoutes,
  podUnlink
} from './routes.js'
export {
  emptyServiceTable,
  losesUdpEndpoint,
  type NftObjects,
  type RecentConnection,
  recentConnections,
  serviceCommands,
  serviceObjects,
  serviceTable
} from './service-rules.js'
