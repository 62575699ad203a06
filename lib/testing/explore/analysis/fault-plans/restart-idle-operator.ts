// `restart` plans restart the idle operator. They find missed work, repeated work, and state that is kept only in
// memory.

import { appliedSteps, type Planner } from './draft-plan.js'

export const planRestarts: Planner = outline =>
  appliedSteps(outline).map(({ name: step, role }) => ({
    kind: 'restart',
    step,
    idParts: [],
    rank: role === 'user' ? 1 : 3,
    text: 'the operator is restarted after the cluster has settled',
    why: 'Every upgrade restarts the operator.'
  }))
