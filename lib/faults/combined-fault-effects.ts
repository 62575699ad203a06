// Conditions are the combined effects of all active faults, and are computed from them by a pure function. A host
// always receives the full set. An effect therefore lasts until the last fault that causes it ends, and the host does
// not need to know which fault that is.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import type { FloodSpec, ServiceFloodSpec } from '../kubernetes/flood/index.js'
import type { PodFault, ShutdownGrace, StarvedResource } from '../kubernetes/kubelet/index.js'
import type { ClockCondition, DiskCondition, LinkCondition, TrafficRule } from '../runtime/actor/index.js'
import type { ComponentConditions } from './down-and-paused-actors.js'

export interface FaultConditions {
  readonly parts: ComponentConditions
  readonly unpowered: string[]
  /** The nodes whose instances are terminated. */
  readonly gone: string[]
  /** The grace periods of each node that is terminating its pods before it powers off. */
  readonly shuttingDown: Record<string, readonly ShutdownGrace[]>
  /** The grace period of each control plane machine whose components are exiting before it powers off. */
  readonly stoppingControlPlane: Record<string, { readonly seconds: number; readonly addresses: readonly string[] }>
  /** The exhausted resources of each machine. */
  readonly exhausted: Record<string, readonly StarvedResource[]>
  /** The condition of each one-way link between machines, keyed by `from>to`. */
  readonly links: Record<string, LinkCondition>
  /**
   * The rules for link faults on pods, and for traffic between machines and the outside of the cluster. `routeBetween`
   * combines them with `links`.
   */
  readonly traffic: TrafficRule[]
  /** The clock condition of each machine. */
  readonly clocks: Record<string, ClockCondition>
  /** The disk condition of each machine. */
  readonly disks: Record<string, DiskCondition>
  /** The condition of the faulty volumes of each group of pods, which is given by the keys of its selections. */
  readonly volumes: { readonly pods: readonly string[]; readonly condition: DiskCondition }[]
  /** The faults on pods. Every kubelet receives the whole list. */
  readonly pods: PodFault[]
  /** The active API rules, oldest first. */
  readonly api: ApiRule[]
  readonly floods: (FloodSpec | ServiceFloodSpec)[]
}

export const emptyConditions = (): FaultConditions => ({
  parts: {},
  unpowered: [],
  gone: [],
  shuttingDown: {},
  stoppingControlPlane: {},
  exhausted: {},
  links: {},
  traffic: [],
  clocks: {},
  disks: {},
  volumes: [],
  pods: [],
  api: [],
  floods: []
})

/** Returns the probability that at least one of two independent events occurs. */
export const combineProbabilities = (a: number | undefined, b: number): number => (a ?? 0) + b * (1 - (a ?? 0))

export const clamp = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value))
