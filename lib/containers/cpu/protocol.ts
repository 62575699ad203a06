// The messages about CPU time that a shim accepts, and those that it sends.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import type { CpuUsage, ProbeTurn, UsageQuery } from '../../kubernetes/kubelet/index.js'
import type { Cause } from '../../runtime/actor/index.js'
import type { QueueState } from './call-queue.js'

export interface CpuService {
  configureCpu(container: { readonly id: string; readonly settings: CpuSettings }): void
  /** Replies when the container has worked the call off. The reply is false if it exits first. */
  serveCall(container: { readonly id: string }): boolean
  /** Lets a kubelet's probe wait in the queue. It costs nothing, and a dial only needs room there. */
  awaitTurn(probe: { readonly id: string; readonly timeoutMs: number; readonly isDial: boolean }): ProbeTurn
  measureCpu(query: UsageQuery): CpuUsage
}

export interface FloodTarget {
  /** Returns what each of the offer's calls finds. */
  offerCalls(offer: CallOffer): readonly OfferReply[]
}

/** The calls that one flood sends to the pods of one node. They replace its earlier calls to those pods. */
export interface CallOffer {
  readonly flood: string
  /** The flood counts its calls of this much time by the reply, as if the pods had had them already. */
  readonly sinceMs: number
  /** The calls end by themselves after this time. */
  readonly forMs: number
  readonly timeoutMs: number
  /** The changes since which the Service has fewer ready pods than it had, newest first. */
  readonly losses: readonly PodLoss[]
  readonly calls: readonly OfferedCalls[]
}

export interface PodLoss {
  readonly cause: Cause
  /** The ready pods now, as a share of those before the change. */
  readonly leftShare: number
}

export interface OfferedCalls {
  readonly podUid: string
  /** The first container serves the calls. The others must listen too. */
  readonly containers: readonly string[]
  readonly address: string
  readonly port: number
  /** False if the pod's spec has ports, but not this one. A simulated container has no other evidence. */
  readonly isPortLikely: boolean
  readonly callsPerSecond: number
  /** The earlier calls that have got into the queue at a later try. */
  readonly lateCalls: number
}

/** A `program` is the user's own code, which a flow cannot load. */
export type OfferReply = { readonly id: string; readonly queue: QueueState } | 'refused' | 'other port' | 'program'

export interface CpuEvents {
  /** The container has had its first call. Until then its queue was empty, so no probe had to ask the shim. */
  containerCalled(container: { readonly id: string }): void
}
