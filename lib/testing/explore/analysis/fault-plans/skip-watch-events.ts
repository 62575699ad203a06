// `gap` plans make a watch miss events and end with 410, forcing a relist. They find code that must see every event,
// especially deletions.

import { appliedSteps, missableSteps, type PlanDraft, type Planner, watchTargetsOf } from './draft-plan.js'

const why = 'A watch that was cut off for a few minutes cannot resume, since etcd has compacted what it missed.'

export const planWatchGaps: Planner = outline => [
  ...missableSteps(outline).map(
    ([{ name: step }, next]): PlanDraft => ({
      kind: 'gap',
      step,
      skips: true,
      idParts: ['and', next.name],
      rank: 1,
      text: `the operator's watches miss this step and ${next.name}, then end with 410 Gone`,
      why
    })
  ),
  ...appliedSteps(outline).flatMap(step => {
    const { name, role, changed, deleted, applied } = step
    // A relist delivers missed creations and updates just as a delayed watch does, and `late` plans cover those.
    const resources = changed.filter(
      resource => deleted.includes(resource) || (applied.includes(resource) && role !== 'again')
    )
    return watchTargetsOf(step, resources).map(
      ({ resource, idParts, phrase }): PlanDraft => ({
        kind: 'gap',
        step: name,
        resource,
        idParts,
        rank: applied.includes(resource) && !deleted.includes(resource) ? 2 : 1,
        text: `${phrase} misses this step, then ends with 410 Gone`,
        why
      })
    )
  })
]
