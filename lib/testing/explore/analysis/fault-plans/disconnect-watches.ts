// `break` plans end all watches just before a step, in each way that a watch can end. They find operators that stop
// receiving events.

import { appliedSteps, type Planner } from './draft-plan.js'

const watchEndings = [
  {
    how: 'reset',
    text: "the operator's watch connections are reset",
    why: 'A connection breaks when an API server or a load balancer restarts.'
  },
  {
    how: 'end',
    text: "the operator's watches are closed normally",
    why: 'An API server ends every watch within an hour.'
  },
  {
    how: 'expire',
    text: "the operator's watches end with 410 Gone",
    why: 'An API server ends a watch that has fallen behind its cache.'
  },
  {
    how: 'silence',
    text: "the operator's watches go silent and are closed later",
    why: 'A proxy can drop a connection long before the client notices.'
  }
] as const

export const planBrokenWatches: Planner = outline =>
  appliedSteps(outline)
    .filter(({ role, applied }) => role !== 'again' && applied.length > 0)
    .flatMap(({ name: step }, index) =>
      // Try every ending in the first step, and only two in later steps. The handling of a broken watch hardly depends
      // on the step, but the point where the watch resumes does.
      watchEndings
        .filter(({ how }) => index === 0 || how === 'end' || how === 'silence')
        .map(ending => ({ ...ending, kind: 'break', step, idParts: [ending.how], rank: index === 0 ? 1 : 3 }))
    )
