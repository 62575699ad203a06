// Conditions: the combined effects of the faults in force. They are a pure function of those faults, and a host is always given all of
// them. So an effect lasts until the last fault that causes it ends, and a host never needs to know which fault that is.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import type { PodFault, ShutdownGrace, StarvedResource } from '../kubernetes/kubelet/index.js'
import type { ClockCondition, DiskCondition, LinkCondition } from '../runtime/actor/index.js'
import type { PartConditions } from './part-conditions.js'

export interface Conditions {
  /** What is down or paused. */
  readonly parts: PartConditions
  /** The machines that have no power. */
  readonly unpowered: string[]
  /** The nodes whose instances are terminated. */
  readonly gone: string[]
  /** The nodes that are ending their pods before they turn off, by machine. */
  readonly shuttingDown: Record<string, readonly ShutdownGrace[]>
  /** By machine. */
  readonly exhausted: Record<string, readonly StarvedResource[]>
  /** By `from>to`. */
  readonly links: Record<string, LinkCondition>
  /** By machine. */
  readonly clocks: Record<string, ClockCondition>
  /** By machine. */
  readonly disks: Record<string, DiskCondition>
  /** Every kubelet is told all of them. */
  readonly pods: PodFault[]
  /** The oldest first. */
  readonly api: ApiRule[]
}

export const noConditions = (): Conditions => ({
  parts: {},
  unpowered: [],
  gone: [],
  shuttingDown: {},
  exhausted: {},
  links: {},
  clocks: {},
  disks: {},
  pods: [],
  api: []
})

/** The chance that at least one of two independent faults hits. */
export const eitherShare = (one: number | undefined, other: number): number => (one ?? 0) + other * (1 - (one ?? 0))

export const clamped = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value))
