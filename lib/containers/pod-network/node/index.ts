// pod-network/node: what runs `ip` and `nft`: for the cluster's network namespace, and for the pods of one node.

export { loadRules, setUpNetwork, throwUnsupported } from './cluster-network.js'
export { type HostNetworkNode, KernelRules } from './kernel-rules.js'
export { PodNetwork } from './pod-network.js'
