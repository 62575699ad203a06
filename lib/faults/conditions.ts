// Conditions are the combined effects of all active faults, computed as a pure function of them. A host always gets the full set, so an
// effect lasts until the last fault that causes it ends, and the host never needs to know which fault that is.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import type { PodFault, ShutdownGrace, StarvedResource } from '../kubernetes/kubelet/index.js'
import type { ClockCondition, DiskCondition, LinkCondition, TrafficRule } from '../runtime/actor/index.js'
import type { PartConditions } from './part-conditions.js'

export interface Conditions {
  readonly parts: PartConditions
  readonly unpowered: string[]
  /** The nodes whose instances are terminated. */
  readonly gone: string[]
  /** By machine: the nodes that are terminating their pods before they power off. */
  readonly shuttingDown: Record<string, readonly ShutdownGrace[]>
  /** By machine. */
  readonly exhausted: Record<string, readonly StarvedResource[]>
  /** By `from>to`. */
  readonly links: Record<string, LinkCondition>
  /** The link faults of pods, and those between machines and the outside. `routeBetween` combines them with `links`. */
  readonly traffic: TrafficRule[]
  /** By machine. */
  readonly clocks: Record<string, ClockCondition>
  /** By machine. */
  readonly disks: Record<string, DiskCondition>
  /** Every kubelet receives the whole list. */
  readonly pods: PodFault[]
  /** Oldest first. */
  readonly api: ApiRule[]
}

export const noConditions = (): Conditions => ({
  parts: {},
  unpowered: [],
  gone: [],
  shuttingDown: {},
  exhausted: {},
  links: {},
  traffic: [],
  clocks: {},
  disks: {},
  pods: [],
  api: []
})

/** The probability that at least one of two independent faults hits. */
export const eitherShare = (one: number | undefined, other: number): number => (one ?? 0) + other * (1 - (one ?? 0))

export const clamped = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value))
