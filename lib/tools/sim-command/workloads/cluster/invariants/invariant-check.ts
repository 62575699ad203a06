// The type of a cluster guarantee's check: a pure function from the store's changes to violations.

import type { RunViolation } from '../../run-options-and-result.js'
import type { ClusterHistory } from '../store-change-history.js'

export type ObjectHistory = Pick<ClusterHistory, 'objects'>

/** Information about the controllers that the store's history does not contain. */
export interface ControllerFacts {
  /**
   * Returns the revision at which the controller first restarted, or infinity. After a restart it may repeat creations
   * that it has not observed.
   */
  readonly firstRestartOf: (controller: string) => number
  /**
   * The revision at which a controller manager first led while its predecessor was still working, if that happened. A
   * Lease is no fence, so Kubernetes then guarantees nothing that relies on a controller's memory.
   */
  readonly firstOverlap?: number | undefined
  /** The number of pod creations whose outcome the controller never learned, keyed by the owner's `namespace/name`. */
  readonly indeterminateCreates: ReadonlyMap<string, number>
}

export type InvariantCheck = (history: ObjectHistory, facts: ControllerFacts) => readonly RunViolation[]
