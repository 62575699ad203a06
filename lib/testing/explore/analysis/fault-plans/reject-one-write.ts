// `refuse` plans fail one write once. They find ignored errors, and retries that take a different path from the first
// attempt.

import { type Planner, plannedWrites } from './draft-plan.js'

export const planRejectedWrites: Planner = outline =>
  plannedWrites(outline).map(({ phrase, isRoutine, ...planned }) => ({
    ...planned,
    kind: 'refuse',
    rank: isRoutine ? 3 : 2,
    text: `the operator gets one 500 error for ${phrase}`,
    why: 'An API server returns 500 while etcd elects a leader or a webhook is down.'
  }))
