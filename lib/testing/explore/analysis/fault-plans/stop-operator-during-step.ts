// `down` plans stop the operator during a step. They find work that only an event triggers.

import { appliedSteps, missableSteps, type PlanDraft, type Planner } from './draft-plan.js'

const why = 'An operator is down during every upgrade and while its node is drained.'

export const planDowntime: Planner = outline => [
  ...missableSteps(outline).map(
    ([{ name: step }, next]): PlanDraft => ({
      kind: 'down',
      step,
      skips: true,
      idParts: ['and', next.name],
      rank: 1,
      text: `the operator is down during this step and ${next.name}`,
      why
    })
  ),
  ...appliedSteps(outline).map(
    ({ name: step, role }): PlanDraft => ({
      kind: 'down',
      step,
      idParts: [],
      rank: role === 'again' ? 3 : 1,
      text: 'the operator is down during this step',
      why
    })
  )
]
