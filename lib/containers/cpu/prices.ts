// The CPU time in ms that a node needs for a pod: its kubelet, containerd, runc and the network plugins together.
//
// `npm run bench -- start-costs` measured them with Kubernetes 1.34.3, containerd 1.6 and runc 1.4 on an AMD EPYC.

export const runtimePricesMs = { startSandbox: 129, startContainer: 188, stopContainer: 101, stopSandbox: 101 } as const

/** runc does this part of a start inside the pod's cgroup, so the pod's limit throttles it. */
export const throttledPricesMs = { startSandbox: 32, startContainer: 58 } as const
