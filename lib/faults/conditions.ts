// Conditions: what the faults in force come to together. A host is handed them whole and makes them so, and so healing is no act of its own.

import type { StarvedResource } from '../kubernetes/kubelet/index.js'

export interface Conditions {
  /** By `from>to`. */
  readonly links: Record<string, LinkCondition>

  /** By machine. */
  readonly exhausted: Record<string, readonly StarvedResource[]>
}

export interface LinkCondition {
  readonly cut?: true
  readonly delayMs?: number
}

export const noConditions = (): Conditions => ({
  links: {},

  exhausted: {}
})
