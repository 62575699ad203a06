// The type of a cluster guarantee's check: a pure function from the store's changes to violations.

import type { RunViolation } from '../../run.js'
import type { ClusterHistory } from '../history.js'

export type Changes = Pick<ClusterHistory, 'objects'>

/** What is known of controllers beside what the store tells. */
export interface ControllerFacts {
  /** The revision up to which that controller was in its first life: what the next one does not know of, it makes again. */
  readonly firstLifeOf: (controller: string) => number
  /** Creations of pods of which a controller was not told whether they were made; by `namespace/name` of their owner. */
  readonly inDoubt: ReadonlyMap<string, number>
}

export type Keeping = (history: Changes, facts: ControllerFacts) => readonly RunViolation[]
