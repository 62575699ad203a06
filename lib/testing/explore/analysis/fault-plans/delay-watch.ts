// `late` plans delay the watch of one kind while the others keep up. They find code that expects to read its own writes
// from a cache.

import type { RequestSelector } from '../fault-plan.js'
import {
  appliedSteps,
  describeRequest,
  type PlanDraft,
  type Planner,
  watchTargetsOf,
  withCatchUpDuringWrite
} from './draft-plan.js'

const why = 'Each watch is a separate stream, and any of them can lag by seconds.'

export const planLateWatches: Planner = outline =>
  appliedSteps(outline).flatMap(step => {
    const { name, role, changed, applied, writes } = step
    return watchTargetsOf(step, role === 'again' ? applied : changed).flatMap(
      ({ resource, idParts, phrase, isWritten }): PlanDraft[] => {
        const draft = {
          kind: 'late',
          step: name,
          resource,
          idParts,
          rank: role === 'again' ? 3 : isWritten ? 1 : 2,
          why
        } as const
        if (!applied.includes(resource)) return [{ ...draft, text: `${phrase} is delayed` }]
        // The operator does nothing until this watch delivers the step's change, so the delay starts only at one of its
        // writes.
        const delayFrom = (write: RequestSelector): PlanDraft => ({
          ...draft,
          write,
          text: `${phrase} is delayed, starting at ${describeRequest(write)}`
        })
        const finalizerRemoval = role === 'delete' ? writes.findLast(write => write.resource === resource) : undefined
        return [
          ...writes.slice(0, 1).map(delayFrom),
          ...(finalizerRemoval === undefined ? [] : [withCatchUpDuringWrite(delayFrom(finalizerRemoval))])
        ]
      }
    )
  })
