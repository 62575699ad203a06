// `old-list` plans give a restarted operator a stale list of one kind. They find deletions based on stale data that hit a new object.
//
// Only a list with `resourceVersion=0` may be stale, so an operator that uses consistent lists gets no such plan.

import type { StepOutline } from '../outline.js'
import { shortResource } from '../requests.js'
import { appliedSteps, type Draft, type Planner, waking } from './draft.js'

/** A stale list goes back at most this many steps that changed its kind. */
const stepsBackMax = 2

export const oldLists: Planner = outline => {
  const steps = appliedSteps(outline)
  return steps.flatMap((step, at) =>
    step.changed
      .filter(resource => step.listedAtAnyVersion.includes(resource))
      .flatMap(resource => {
        if (!step.applied.includes(resource)) return step.role === 'user' ? [draftOf(step, resource, step, 'before', 3)] : []
        const earlier = steps.slice(0, at + 1).filter(({ applied }) => applied.includes(resource))
        return earlier.slice(-stepsBackMax).flatMap(then => viewsOf(step, resource, then))
      })
  )
}

/**
 * Returns the plans for a resource that the steps write. They show the operator an old spec or an old deletion, since
 * those cause the damage.
 */
function viewsOf(step: StepOutline, resource: string, then: StepOutline): Draft[] {
  const before = draftOf(step, resource, then, 'before', then === step && step.role === 'user' ? 1 : 2)
  // Without a finalizer the object disappears at once, so the list right after the deletion equals the list before the next step.
  if (then.role === 'delete' && !then.waitsForFinalizer) return [before]
  const applied = draftOf(step, resource, then, 'applied', then.role === 'delete' ? 1 : 3)
  return [applied, ...(then.role === 'delete' ? [waking(applied)] : []), before]
}

function draftOf(
  { name: step }: StepOutline,
  resource: string,
  then: StepOutline,
  moment: 'before' | 'applied',
  rank: Draft['rank']
): Draft {
  const when = moment === 'before' ? `before step ${then.name}` : `right after step ${then.name} was applied`
  return {
    kind: 'old-list',
    step,
    resource,
    asOf: { step: then.name, moment },
    words: [shortResource(resource), moment === 'before' ? 'before' : 'in', then.name],
    rank,
    text: `the operator restarts after this step, and lists ${resource} as they were ${when}`,
    why: "A list with resourceVersion=0 may be served from an API server's stale cache."
  }
}
