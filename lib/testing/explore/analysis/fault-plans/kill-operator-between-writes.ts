// `kill` plans kill the operator between two writes. They find work that is only finished by the reconcile that started
// it.

import { type Planner, plannedWrites } from './draft-plan.js'

export const planKills: Planner = outline =>
  plannedWrites(outline).map(({ phrase, isRoutine, ...planned }) => ({
    ...planned,
    kind: 'kill',
    rank: isRoutine ? 2 : planned.write.verb === 'delete' && planned.write.resource.endsWith('.apps') ? 0 : 1,
    text: `the operator is killed after ${phrase} and then restarted`,
    why: 'A pod can be evicted, run out of memory or lose its node between any two requests.'
  }))
