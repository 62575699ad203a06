// `lose-late` plans lose the answer to a write while the watch of its kind lags. Neither the answer nor the cache then shows the write, so
// they find operators that remember only the writes that succeeded.

import { type Draft, type Planner, plannedWrites } from './draft.js'

export const lostAndLate: Planner = outline =>
  plannedWrites(outline).flatMap(({ phrase, isRoutine: _, ...planned }): Draft[] => {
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
