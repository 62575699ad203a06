// `lose-late` plans drop the response to a write while the watch of its kind lags. The operator then sees the write in
// neither the response nor its cache. These plans find operators that track only the writes that were acknowledged.

import { type PlanDraft, type Planner, plannedWrites } from './draft-plan.js'

export const planLostResponsesWithLateWatch: Planner = outline =>
  plannedWrites(outline).flatMap(({ phrase, isRoutine: _, ...planned }): PlanDraft[] => {
    const { verb, name, nth } = planned.write
    const [resource = ''] = planned.write.resource.split('/')
    const isGenerated = verb === 'create' && name.includes('*')
    const isWatched = outline.steps.some(step => step.name === planned.step && step.watched.includes(resource))
    if (!isWatched || (nth > 1 && !isGenerated)) return []
    return [
      {
        ...planned,
        kind: 'lose-late',
        resource,
        rank: isGenerated ? 1 : 3,
        text: `the operator gets a timeout for ${phrase}, although the write is stored, and its watch on ${resource} is delayed`,
        why: 'A slow etcd delays both the response to a write and the watch event for it.'
      }
    ]
  })
