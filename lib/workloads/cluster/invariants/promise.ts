// The type of a cluster guarantee's check: a pure function from the store's changes to violations.

import type { RunViolation } from '../../run.js'
import type { ClusterHistory } from '../history.js'

export type Changes = Pick<ClusterHistory, 'objects'>

/** Information about the controllers that the store's history does not contain. */
export interface ControllerFacts {
  /**
   * Returns the revision at which the controller first restarted, or infinity. After a restart it may repeat creations
   * that it has not observed.
   */
  readonly firstLifeOf: (controller: string) => number
  /** The number of pod creations whose outcome the controller never learned, keyed by the owner's `namespace/name`. */
  readonly inDoubt: ReadonlyMap<string, number>
}

export type Keeping = (history: Changes, facts: ControllerFacts) => readonly RunViolation[]
