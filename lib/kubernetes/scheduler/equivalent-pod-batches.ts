// Assigns the same batch number to consecutive pods that are equivalent for every node-local plugin, such as the
// replicas of a workload.
//
// Two pods with the same number have the same profile, requests, host ports, tolerations and node affinity. Numbers
// start at 1.

import { deepEqual } from '../object/index.js'
import { sameResources } from './framework/node-info.js'
import type { PodInfo } from './framework/pod-info.js'

export class Batches {
  #last: PodInfo | undefined
  #batch = 0

  /** Returns the batch number of the pod that is scheduled next. */
  next(pod: PodInfo): number {
    if (this.#last === undefined || !isEquivalent(pod, this.#last)) this.#batch++
    this.#last = pod
    return this.#batch
  }
}

const isEquivalent = (a: PodInfo, b: PodInfo): boolean =>
  a.pod.spec.schedulerName === b.pod.spec.schedulerName &&
  a.nonZeroMilliCpu === b.nonZeroMilliCpu &&
  a.nonZeroMemory === b.nonZeroMemory &&
  sameResources(a.requests, b.requests) &&
  deepEqual(a.ports, b.ports) &&
  deepEqual(a.tolerations, b.tolerations) &&
  deepEqual(a.pod.spec.nodeSelector, b.pod.spec.nodeSelector) &&
  deepEqual(a.pod.spec.affinity?.nodeAffinity, b.pod.spec.affinity?.nodeAffinity)
