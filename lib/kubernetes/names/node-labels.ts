// The labels and the capacity of kabuki's own nodes, and the labels that a kubelet may set.

export const zoneLabel = 'topology.kubernetes.io/zone'
/** Names the pool of a node. The nodes of `--nodes` and those of an export do not have it. */
export const poolLabel = 'kabuki.dev/pool'

export const defaultPoolName = 'worker'

export const nodeCapacityDefault: Readonly<Record<string, string>> = {
  cpu: '8',
  memory: '16Gi',
  'ephemeral-storage': '100Gi',
  'hugepages-1Gi': '0',
  'hugepages-2Mi': '0',
  pods: '110'
}

const kubeletLabels = new Set([
  'kubernetes.io/hostname',
  'kubernetes.io/os',
  'kubernetes.io/arch',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/instance-type',
  zoneLabel,
  'topology.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region'
])

/** NodeRestriction forbids a kubelet to change most of Kubernetes' labels, because pods select their nodes by them. */
export const isRestrictedNodeLabel = (key: string): boolean =>
  isWithin(key, ['kubernetes.io', 'k8s.io']) &&
  !kubeletLabels.has(key) &&
  !isWithin(key, ['kubelet.kubernetes.io', 'node.kubernetes.io'])

function isWithin(key: string, domains: readonly string[]): boolean {
  const prefix = key.includes('/') ? key.slice(0, key.indexOf('/')) : ''
  return domains.some(domain => prefix === domain || prefix.endsWith(`.${domain}`))
}
