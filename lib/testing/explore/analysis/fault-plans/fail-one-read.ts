// `read` plans fail one get or list once. They find code that takes any error to mean that the object does not exist.

import { shortResource } from '../request-classification.js'
import { describeRequest, type PlanDraft, type Planner } from './draft-plan.js'

export const planFailedReads: Planner = ({ steps }) => {
  const applied = steps.flatMap(step => step.applied)
  return steps.flatMap(({ name: step, role, reads }) =>
    reads
      // At startup every informer lists its kind with the same code, so the kinds that the steps write are enough.
      .filter(({ resource }) => role !== 'again' && (role !== 'start' || applied.includes(resource)))
      .map(
        ({ followsWrite, ...read }): PlanDraft => ({
          kind: 'read',
          step,
          write: read,
          idParts: [read.verb, shortResource(read.resource), read.name || 'all', read.nth],
          rank: role === 'user' && (read.nth === 1 || followsWrite) ? 2 : 3,
          text: `the operator gets one 500 error for ${describeRequest(read)}`,
          why: 'An API server fails reads while etcd elects a leader or is overloaded.'
        })
      )
  )
}
