// `down` plans stop the operator during a step. They find work that only an event triggers.

import { appliedSteps, type Draft, missableSteps, type Planner } from './draft.js'

const why = 'An operator is down during every upgrade and while its node is drained.'

export const downs: Planner = outline => [
  ...missableSteps(outline).map(
    ([{ name: step }, next]): Draft => ({
      kind: 'down',
      step,
      skips: true,
      words: ['and', next.name],
      rank: 1,
      text: `the operator is down during this step and ${next.name}`,
      why
    })
  ),
  ...appliedSteps(outline).map(
    ({ name: step, role }): Draft => ({
      kind: 'down',
      step,
      words: [],
      rank: role === 'again' ? 3 : 1,
      text: 'the operator is down during this step',
      why
    })
  )
]
