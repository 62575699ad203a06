// Runs `ip` and `nft` to configure the cluster's network namespace and the pods of each node.

export { loadRules, setUpNetwork, throwUnsupported } from './cluster-network.js'
export { type HostNetworkNode, KernelRules } from './kernel-firewall-sync.js'
export { PodNetwork } from './pod-network.js'
