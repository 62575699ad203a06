// Runs `ip` and `nft` to configure the cluster's network namespace and the pods of each node.

export { PodNetwork } from './attach-pods-to-network.js'
export { type HostNetworkNode, KernelRules } from './kernel-firewall-sync.js'
export { loadRules, setUpNetwork, throwUnsupported } from './set-up-namespace-and-rules.js'
