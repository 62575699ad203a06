// `conflict` plans let someone else change an object just before the operator writes it. They find conflicts that are
// dropped or retried wrongly. A write without a resource version cannot conflict, so it gets no plan.

import { requestKey } from '../reference-run-outline.js'
import { type Planner, plannedWrites } from './draft-plan.js'

export const planConflicts: Planner = outline =>
  plannedWrites(outline)
    .filter(
      ({ step, write, isRoutine }) =>
        !isRoutine &&
        outline.steps.some(candidate => candidate.name === step && candidate.versioned.includes(requestKey(write)))
    )
    .map(({ phrase, isRoutine: _, ...planned }) => ({
      ...planned,
      kind: 'conflict',
      rank: planned.write.nth === 1 ? 2 : 3,
      text: `the operator gets a 409 Conflict for ${phrase}, because someone else has just changed the object`,
      why: 'Users and other controllers write to the same objects at any time.'
    }))
