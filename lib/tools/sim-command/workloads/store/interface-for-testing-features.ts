// The interface for testing a store feature, such as leases or auth, within a store run. Each feature has its own
// clients and checks.

import type { Strike } from '../../../../faults/sim/index.js'
import type { PendingResult } from '../../../../runtime/sim/index.js'
import type { LeaderObservation, Violation } from '../../../checkers/index.js'
import type { WorkloadRun } from '../run-options-and-result.js'
import type { StoreEventName } from './coverage-events.js'

export interface FeatureRun {
  /** Starts the feature's clients on the given machine. */
  start(machine: string): PendingResult<void>[]
  /** Makes the final requests, after the store has recovered and all other clients have stopped. */
  finish(): void
  /**
   * Checks the recorded history. `steadyUs` is the time by which the store had recovered, or undefined if it never did.
   */
  check(steadyUs: number | undefined, leaders: readonly LeaderObservation[], strikes: readonly Strike[]): FeatureVerdict
  readonly operations: readonly unknown[]
  events(leaders: readonly LeaderObservation[]): Partial<Record<StoreEventName, number>>
  /** True if the store creates revisions that belong to no recorded key-value operation, as when a lease expires. */
  readonly isPartial: boolean
}

export interface FeatureVerdict {
  readonly violations: readonly Violation[]
  readonly unknown?: string | undefined
  /** The histories that the feature's clients recorded. */
  readonly histories: Pick<WorkloadRun, 'leases' | 'auth'>
}

/** A load without key-value clients, for workloads that test only leases or auth. */
export const noKeyValueLoad = {
  clients: 0,
  readers: 0,
  watchers: 0,
  keys: 1,
  valueBytesMax: 8,
  mix: {
    put: 1,
    compareAndSwap: 0,
    txn: 0,
    multi: 0,
    delete: 0,
    range: 0,
    oldRange: 0,
    serializable: 0,
    revision: 0,
    compact: 0,
    nested: 0,
    sortedRange: 0,
    alarm: 0
  },
  watcherMix: { narrow: 0, slow: 0, roaming: 0, fromStart: 1 },
  perSecond: 1
}
