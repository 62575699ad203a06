// The annotation and taint that a kubelet sets on its node when a cloud provider initializes it
// (`--cloud-provider=external`).

export const providedNodeIpAnnotation = 'alpha.kubernetes.io/provided-node-ip'
/** Keeps pods off the node until the cloud provider has initialized it. */
export const uninitializedTaint = {
  key: 'node.cloudprovider.kubernetes.io/uninitialized',
  value: 'true',
  effect: 'NoSchedule'
} as const
