// pod-network: the network of real pods, as texts for `ip` and `nft`, and their host ports.

export { type FaultedNetwork, faultRules } from './fault-rules.js'
export { HostPorts } from './host-ports.js'
export { transactionsOf } from './nft.js'
export { clusterRoutes, clusterRules, clusterSysctls, type NetworkRanges, type PodLink, podLink, podRoutes, podUnlink } from './routes.js'
