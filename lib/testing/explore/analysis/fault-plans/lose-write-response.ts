// `lose` plans store a write but report a failure to the operator. They find retries that do the same thing twice.

import { type Planner, plannedWrites } from './draft-plan.js'

export const planLostResponses: Planner = outline =>
  plannedWrites(outline).map(({ phrase, isRoutine, ...planned }) => ({
    ...planned,
    kind: 'lose',
    rank: planned.write.name.includes('*') ? 1 : isRoutine ? 3 : 2,
    text: `the operator gets a timeout for ${phrase}, although the write is stored`,
    why: 'A request can time out, or lose its connection, after etcd has committed it.'
  }))
