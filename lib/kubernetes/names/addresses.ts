// Addresses: which of the range of services the cluster keeps for itself, by their place in it.

/** The cluster DNS's index in the Service range, as in kubeadm. */
export const clusterDnsIndex = 10

/** The range that services have from the start, as upstream calls it; and what every range has that services take addresses from. */
export const firstServiceRange = 'kubernetes'
export const serviceRangeFinalizer = 'networking.k8s.io/service-cidr-finalizer'
export const serviceRangeReady = { type: 'Ready', status: 'True', reason: '', message: 'Kubernetes Service CIDR is ready' } as const
