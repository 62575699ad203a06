// Planted bugs in the statuses that a kubelet reports of its pods.

import type { Mutation } from '../mutation.js'

export const kubeletMutations: readonly Mutation[] = [
  {
    name: 'the status queue does not repeat a failed write',
    modelledOn:
      'upstream’s [status manager](https://github.com/kubernetes/kubernetes/blob/v1.34.3/pkg/kubelet/status/status_manager.go) repeats in its periodic sync the statuses that it could not write',
    file: 'lib/kubernetes/kubelet/status/status-queue.ts',
    replace: [["if (error?.reason === 'NotFound') this.forget(owner)", 'if (error !== undefined) this.forget(owner)']],
    workload: 'podStatuses',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: [
      'once all faults have ended, the phase of a pod is what its containers did',
      'a deleted pod ends as Succeeded or Failed'
    ]
  },
  {
    name: 'a pod that is deleted before it has started stays Pending',
    modelledOn:
      'upstream’s [TerminatePod](https://github.com/kubernetes/kubernetes/blob/v1.34.3/pkg/kubelet/status/status_manager.go) fails a pod that is still Pending or Running',
    file: 'lib/kubernetes/kubelet/status/phase.ts',
    replace: [["isTerminal({ status }) ? { ...status } : { ...status, phase: 'Failed' }", '{ ...status }']],
    workload: 'podStatuses',
    caught: { seeds: 6, of: 6 },
    seedsMax: 10,
    caughtBy: ['a deleted pod ends as Succeeded or Failed']
  }
]
