// `leader` plans block the operator's lease renewals, so that a second process takes over. They find old leaders that
// keep writing.

import { appliedSteps, type Planner } from './draft-plan.js'

/** One plan is enough, since what a process does about a lost lease does not depend on the step. */
export const planLeaderTakeover: Planner = outline =>
  appliedSteps(outline)
    .filter(({ writes }) => outline.usesLeaderElection && writes.length > 0)
    .slice(0, 1)
    .map(({ name: step }) => ({
      kind: 'leader',
      step,
      idParts: [],
      rank: 1,
      text: 'the operator cannot renew its lease, and a second process takes it before this step',
      why: 'Lease renewals can fail or time out until the lease expires, and then a standby takes over.'
    }))
