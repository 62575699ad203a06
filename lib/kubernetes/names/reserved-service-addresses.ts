// Constants for the Service IP range and for the addresses that the cluster reserves in it.

/** The cluster DNS's index in the Service range, as in kubeadm. */
export const clusterDnsIndex = 10

/** Upstream's name for the default ServiceCIDR. Every ServiceCIDR in use has the finalizer and the condition below. */
export const defaultServiceCidrName = 'kubernetes'
export const serviceRangeFinalizer = 'networking.k8s.io/service-cidr-finalizer'
export const serviceRangeReady = {
  type: 'Ready',
  status: 'True',
  reason: '',
  message: 'Kubernetes Service CIDR is ready'
} as const
