// `old-list` plans give a restarted operator a stale list of one kind. They find deletions based on stale data that hit
// a new object.
//
// Only a list with `resourceVersion=0` may be stale, so an operator that uses consistent lists gets no such plan.

import type { StepOutline } from '../reference-run-outline.js'
import { shortResource } from '../request-classification.js'
import { appliedSteps, type PlanDraft, type Planner, withCatchUpDuringWrite } from './draft-plan.js'

/** A stale list goes back at most this many steps that changed its kind. */
const stepsBackMax = 2

export const planStaleLists: Planner = outline => {
  const steps = appliedSteps(outline)
  return steps.flatMap((step, index) =>
    step.changed
      .filter(resource => step.listedAtAnyVersion.includes(resource))
      .flatMap(resource => {
        if (!step.applied.includes(resource))
          return step.role === 'user' ? [draftOf(step, resource, step, 'before', 3)] : []
        const earlier = steps.slice(0, index + 1).filter(({ applied }) => applied.includes(resource))
        return earlier.slice(-stepsBackMax).flatMap(pastStep => staleListDrafts(step, resource, pastStep))
      })
  )
}

/**
 * Returns the plans for a resource that the steps write. They show the operator an old spec or an old deletion, since
 * those cause the damage.
 */
function staleListDrafts(step: StepOutline, resource: string, pastStep: StepOutline): PlanDraft[] {
  const before = draftOf(step, resource, pastStep, 'before', pastStep === step && step.role === 'user' ? 1 : 2)
  // Without a finalizer the object disappears at once, so the list right after the deletion equals the list before the
  // next step.
  if (pastStep.role === 'delete' && !pastStep.waitsForFinalizer) return [before]
  const applied = draftOf(
    step,
    resource,
    pastStep,
    'applied',
    pastStep.role !== 'delete' ? 3 : step.role === 'again' ? 0 : 1
  )
  return [applied, ...(pastStep.role === 'delete' ? [withCatchUpDuringWrite(applied)] : []), before]
}

function draftOf(
  { name: step }: StepOutline,
  resource: string,
  pastStep: StepOutline,
  moment: 'before' | 'applied',
  rank: PlanDraft['rank']
): PlanDraft {
  const when = moment === 'before' ? `before step ${pastStep.name}` : `right after step ${pastStep.name} was applied`
  return {
    kind: 'old-list',
    step,
    resource,
    asOf: { step: pastStep.name, moment },
    idParts: [shortResource(resource), moment === 'before' ? 'before' : 'in', pastStep.name],
    rank,
    text: `the operator restarts after this step, and lists ${resource} as they were ${when}`,
    why: "A list with resourceVersion=0 may be served from an API server's stale cache."
  }
}
