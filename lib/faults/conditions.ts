// Conditions: what the faults in force come to together. A host is handed them whole and makes them so, and so healing is no act of its own.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import type { PodFault, StarvedResource } from '../kubernetes/kubelet/index.js'
import type { ClockCondition, DiskCondition, LinkCondition } from '../runtime/actor/index.js'

export interface Conditions {
  /** The oldest first. */
  readonly api: ApiRule[]

  /** By `from>to`. */
  readonly links: Record<string, LinkCondition>
  /** By machine. */
  readonly clocks: Record<string, ClockCondition>

  /** By machine. */
  readonly exhausted: Record<string, readonly StarvedResource[]>

  /** By machine. */
  readonly disks: Record<string, DiskCondition>
  /** Every kubelet is told all of them. */
  readonly pods: PodFault[]
}

export const noConditions = (): Conditions => ({
  api: [],

  links: {},
  clocks: {},

  disks: {},
  pods: [],

  exhausted: {}
})
