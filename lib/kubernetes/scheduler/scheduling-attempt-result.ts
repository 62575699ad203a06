// The result of a scheduling attempt: a node, a reason for failure, or a request to the extenders.

import type { Cause } from '../../runtime/actor/index.js'
import type { ResourceClaim } from '../kinds/index.js'
import type { DeviceBinding } from './dra/device-binder.js'
import type { Diagnosis } from './framework/diagnosis.js'
import type { NodeInfo } from './framework/node-info.js'
import type { PodInfo } from './framework/pod-info.js'
import type { PreemptionCandidates } from './preemption.js'
import type { VolumeChoice } from './volumes/storage-cache.js'

export type SchedulingDecision =
  BindDecision | UnschedulableDecision | FailedDecision | ExtenderNodesRequest | ExtenderVictimsRequest

export interface BindDecision {
  readonly kind: 'bind'
  readonly pod: PodInfo
  readonly nodeName: string
  readonly visited: number // The number of nodes that were examined, which measures the cost of the decision.
  /** The changes that may have let the pod fit, if it had to wait. */
  readonly helpedBy?: readonly Cause[]
  /** The volume and device bindings must be written before the pod is bound. */
  readonly volumes?: VolumeChoice
  readonly devices?: DeviceBinding
}

/** An error prevented the scheduler from deciding whether any node fits. The pod is retried. */
export interface FailedDecision {
  readonly kind: 'failed'
  readonly pod: PodInfo
  readonly message: string
  readonly visited: number
}

interface ExtenderRequest {
  /** The number of cluster events that had occurred when the request was made. */
  readonly news: number
}

/**
 * A request for the extenders to filter and score the feasible nodes. The result must be passed to
 * `handleExtenderNodes`.
 */
export interface ExtenderNodesRequest extends ExtenderRequest {
  readonly kind: 'whichNode'
  readonly pod: PodInfo
  readonly nodes: readonly NodeInfo[]
  readonly diagnosis: Diagnosis
  readonly visited: number
}

/**
 * A request for the extenders to review the preemption candidates. The result must be passed to
 * `handleExtenderVictims`.
 */
export interface ExtenderVictimsRequest extends ExtenderRequest {
  readonly kind: 'whichVictims'
  readonly pod: PodInfo
  readonly victims: PreemptionCandidates
  readonly diagnosis: Diagnosis
  readonly visited: number
}

export interface UnschedulableDecision {
  readonly kind: 'unschedulable'
  readonly pod: PodInfo
  readonly message: string
  /** The new value of status.nominatedNodeName, or undefined to leave it unchanged. */
  readonly nominatedNodeName: string | undefined
  /** The pods to delete so that this pod fits on the nominated node. */
  readonly victims: readonly PodInfo[]
  /** The pods that lose their nomination to that node. */
  readonly demoted: readonly PodInfo[]
  /** A claim to deallocate, because its devices are on nodes where the pod cannot run. */
  readonly idleClaim?: ResourceClaim | undefined
  /** Set if `idleClaim` was created for the pod's extended resources, in which case it must be deleted instead. */
  readonly isLeftOver?: true
  readonly visited: number
}
