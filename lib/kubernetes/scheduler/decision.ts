// Decision: what becomes of a pod: a node, a reason, or a question to extenders.

import type { ResourceClaim } from '../kinds/index.js'
import type { DeviceBinding } from './dra/device-binder.js'
import type { Diagnosis } from './framework/diagnosis.js'
import type { NodeInfo } from './framework/node-info.js'
import type { PodInfo } from './framework/pod-info.js'
import type { Victims } from './preemption.js'
import type { VolumeChoice } from './volumes/storage.js'

export type Decision = BindDecision | UnschedulableDecision | FailedDecision | NodesQuestion | VictimsQuestion

export interface BindDecision {
  readonly kind: 'bind'
  readonly pod: PodInfo
  readonly nodeName: string
  readonly visited: number // Nodes looked at: what the decision cost.
  /** To be written before the pod is bound. */
  readonly volumes?: VolumeChoice
  readonly devices?: DeviceBinding
}

/** Nobody can say whether a node fits: the pod is tried again. */
export interface FailedDecision {
  readonly kind: 'failed'
  readonly pod: PodInfo
  readonly message: string
  readonly visited: number
}

interface Question {
  /** How much had happened when it was asked. */
  readonly news: number
}

/** These nodes would do: what do the extenders say? To be answered by `nodesAnswered`. */
export interface NodesQuestion extends Question {
  readonly kind: 'whichNode'
  readonly pod: PodInfo
  readonly nodes: readonly NodeInfo[]
  readonly diagnosis: Diagnosis
  readonly visited: number
}

/** Pods of one of these nodes are to go: what do the extenders say? To be answered by `victimsAnswered`. */
export interface VictimsQuestion extends Question {
  readonly kind: 'whichVictims'
  readonly pod: PodInfo
  readonly victims: Victims
  readonly diagnosis: Diagnosis
  readonly visited: number
}

export interface UnschedulableDecision {
  readonly kind: 'unschedulable'
  readonly pod: PodInfo
  readonly message: string
  /** What status.nominatedNodeName is to be; undefined: as it was. */
  readonly nominatedNodeName: string | undefined
  /** To be deleted, so that the pod has room on the nominated node. */
  readonly victims: readonly PodInfo[]
  /** Were nominated to that node and are so no more. */
  readonly demoted: readonly PodInfo[]
  /** Has devices where the pod cannot go: it is to give them back. */
  readonly idleClaim?: ResourceClaim | undefined
  /** That claim was made for its extended resources: it is to be deleted. */
  readonly isLeftOver?: true
  readonly visited: number
}
