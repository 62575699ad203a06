// `gap` plans make a watch miss events and end with 410, forcing a relist. They find code that must see every event, especially deletions.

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
    // A relist delivers missed creations and updates just as a delayed watch does, and `late` plans cover those.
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
