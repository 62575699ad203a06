// Gap: a watch misses events and ends in 410, so the operator lists again. It finds code that needs to see every event, above all a deletion.

import { appliedSteps, type Draft, missableSteps, type Planner, watchesOf } from './draft.js'

const why = 'A watch that was cut off for a few minutes cannot resume, since etcd has compacted what it missed.'

export const gaps: Planner = outline => [
  ...missableSteps(outline).map(
    ([{ name: step }, next]): Draft => ({
      kind: 'gap',
      step,
      skips: true,
      words: ['and', next.name],
      rank: 1,
      text: `the operator's watches miss this step and ${next.name}, then end with 410 Gone`,
      why
    })
  ),
  ...appliedSteps(outline).flatMap(step => {
    const { name, role, changed, deleted, applied } = step
    // A list makes up for missed creations and updates as a late watch does, and `late` plays those.
    const resources = changed.filter(resource => deleted.includes(resource) || (applied.includes(resource) && role !== 'again'))
    return watchesOf(step, resources).map(
      ({ resource, words, phrase }): Draft => ({
        kind: 'gap',
        step: name,
        resource,
        words,
        rank: applied.includes(resource) && !deleted.includes(resource) ? 2 : 1,
        text: `${phrase} misses this step, then ends with 410 Gone`,
        why
      })
    )
  })
]
